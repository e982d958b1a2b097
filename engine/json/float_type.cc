// SPDX-License-Identifier: Apache-2.0
#include "engine/json/float_type.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>

#include "protocol/words.h"

namespace dyno::json {
namespace {

constexpr int kDoublePrecision = std::numeric_limits<double>::digits;
constexpr FloatType kFloatTypes[] = {
    {"FP16", "value out of range for F16", 11, 16},
    {"BF16", "value out of range for BF16", 8, 128},
    {"FP32", "value out of range for F32", 24, 128},
    {"FP64", "value out of range for F64", kDoublePrecision, 1024}};

// Ties go to the even neighbour.
double nearest_of(const FloatType& type, double number) {
  int exponent = 0;
  std::frexp(number, &exponent);
  const int last_bit = std::max(exponent, 3 - type.exponent_max) - type.precision;
  return std::ldexp(std::nearbyint(std::ldexp(number, -last_bit)), last_bit);
}

double shortest_of(const FloatType& type, double exact) {
  for (int decimals = 0;; ++decimals) {
    char text[32];
    const char* end =
        std::to_chars(text, text + sizeof(text), exact, std::chars_format::scientific, decimals)
            .ptr;
    double shorter = 0;
    std::from_chars(text, end, shorter);
    if (nearest_of(type, shorter) == exact) return shorter;
  }
}

// As a decimal where that is exact, since those take fewer bytes.
void add_real(double real, Builder* out) {
  constexpr double kDigitsMax = 1e15;
  double power = 10;
  for (size_t scale = 1; real != 0 && scale < 16; ++scale, power *= 10) {
    const double digits = std::nearbyint(real * power);
    if (std::abs(digits) >= kDigitsMax) break;
    if (digits / power == real) return out->add_decimal(static_cast<int64_t>(digits), scale);
  }
  out->add(Scalar(Number::of(real)));
}

}  // namespace

const FloatType* FloatType::named(std::string_view word) {
  for (const FloatType& type : kFloatTypes) {
    if (is_word(word, type.name)) return &type;
  }
  return nullptr;
}

bool FloatType::add_rounded(double number, Builder* out) const {
  if (precision != kDoublePrecision) {
    number = nearest_of(*this, number);
    if (std::abs(number) >= std::ldexp(1.0, exponent_max)) return false;
    number = shortest_of(*this, number);
  }
  add_real(number, out);
  return true;
}

}  // namespace dyno::json
