// SPDX-License-Identifier: Apache-2.0
#include "engine/search/vector_math.h"

#include <bit>
#include <cmath>
#include <cstring>

namespace dyno::search {
namespace {

constexpr double kComponentMax = 1e15;

template <class Number>
Number number_at(std::string_view blob, size_t index) {
  Number number;
  std::memcpy(&number, blob.data() + index * sizeof number, sizeof number);
  return number;
}

double from_half(uint16_t bits) {
  const int exponent = bits >> 10 & 31;
  const int fraction = bits & 1023;
  const double size = exponent == 31  ? HUGE_VAL
                      : exponent == 0 ? std::ldexp(fraction, -24)
                                      : std::ldexp(fraction + 1024, exponent - 25);
  return bits >> 15 != 0 ? -size : size;
}

double component_at(Component component, std::string_view blob, size_t index) {
  switch (component) {
    case Component::kFloat32:
      return number_at<float>(blob, index);
    case Component::kFloat64:
      return number_at<double>(blob, index);
    case Component::kFloat16:
      return from_half(number_at<uint16_t>(blob, index));
    case Component::kBfloat16:
      return std::bit_cast<float>(uint32_t{number_at<uint16_t>(blob, index)} << 16);
    case Component::kInt8:
      return number_at<int8_t>(blob, index);
    case Component::kUint8:
      break;
  }
  return number_at<uint8_t>(blob, index);
}

using Floats4 = float __attribute__((vector_size(16)));

template <class Lanes, bool kIsL2>
[[gnu::always_inline]] inline void add_lanes(const float* a, const float* b, Lanes* sum) {
  Lanes x;
  Lanes y;
  std::memcpy(&x, a, sizeof x);
  std::memcpy(&y, b, sizeof y);
  if constexpr (kIsL2) {
    *sum += (x - y) * (x - y);
  } else {
    *sum += x * y;
  }
}

// Four sums, since an addition takes several cycles.
template <class Lanes, bool kIsL2>
[[gnu::always_inline]] inline float distance_in(const float* a, const float* b, size_t width) {
  constexpr size_t kStep = sizeof(Lanes) / sizeof(float);
  Lanes first{};
  Lanes second{};
  Lanes third{};
  Lanes fourth{};
  size_t at = 0;
  for (; at + 4 * kStep <= width; at += 4 * kStep) {
    add_lanes<Lanes, kIsL2>(a + at, b + at, &first);
    add_lanes<Lanes, kIsL2>(a + at + kStep, b + at + kStep, &second);
    add_lanes<Lanes, kIsL2>(a + at + 2 * kStep, b + at + 2 * kStep, &third);
    add_lanes<Lanes, kIsL2>(a + at + 3 * kStep, b + at + 3 * kStep, &fourth);
  }
  for (; at < width; at += kStep) add_lanes<Lanes, kIsL2>(a + at, b + at, &first);
  first = (first + second) + (third + fourth);
  Floats4 quarters[kStep / 4];
  std::memcpy(quarters, &first, sizeof first);
  Floats4 sums = quarters[0];
  for (size_t i = 1; i < kStep / 4; ++i) sums += quarters[i];
  const float sum = (sums[0] + sums[2]) + (sums[1] + sums[3]);
  return kIsL2 ? sum : 1 - sum;
}

template <bool kIsL2>
float plain_distance(const float* a, const float* b, size_t width) {
  return distance_in<Floats4, kIsL2>(a, b, width);
}

#if defined(__x86_64__)
using Floats8 = float __attribute__((vector_size(32)));
using Floats16 = float __attribute__((vector_size(64)));

template <bool kIsL2>
[[gnu::target("avx2,fma")]] float avx2_distance(const float* a, const float* b, size_t width) {
  return distance_in<Floats8, kIsL2>(a, b, width);
}

template <bool kIsL2>
[[gnu::target("avx512f")]] float avx512_distance(const float* a, const float* b, size_t width) {
  return distance_in<Floats16, kIsL2>(a, b, width);
}
#endif

template <bool kIsL2>
std::vector<Distance> runnable_distances() {
  std::vector<Distance> all;
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx512f")) all.push_back(avx512_distance<kIsL2>);
  if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
    all.push_back(avx2_distance<kIsL2>);
  }
#endif
  all.push_back(plain_distance<kIsL2>);
  return all;
}

}  // namespace

size_t VectorShape::blob_bytes() const {
  constexpr size_t kBytes[] = {4, 8, 2, 2, 1, 1};
  return dimensions * kBytes[static_cast<size_t>(component)];
}

std::vector<float> vector_of(const VectorShape& shape, std::string_view blob) {
  if (blob.size() != shape.blob_bytes()) return {};
  std::vector<double> numbers(shape.dimensions);
  for (size_t i = 0; i < numbers.size(); ++i) numbers[i] = component_at(shape.component, blob, i);
  return vector_of(shape, numbers);
}

std::vector<float> vector_of(const VectorShape& shape, std::span<const double> numbers) {
  if (numbers.size() != shape.dimensions) return {};
  double squares = 0;
  for (const double number : numbers) {
    if (!(std::abs(number) <= kComponentMax)) return {};
    squares += number * number;
  }
  const double scale = shape.metric == Metric::kCosine && squares > 0 ? 1 / std::sqrt(squares) : 1;
  std::vector<float> vector(shape.width());
  for (size_t i = 0; i < numbers.size(); ++i) vector[i] = static_cast<float>(numbers[i] * scale);
  return vector;
}

std::vector<Distance> distances_for(Metric metric) {
  return metric == Metric::kL2 ? runnable_distances<true>() : runnable_distances<false>();
}

}  // namespace dyno::search
