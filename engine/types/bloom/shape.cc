// SPDX-License-Identifier: Apache-2.0
#include "engine/types/bloom/shape.h"

#include <algorithm>
#include <cmath>

#include "engine/types/murmur.h"

namespace dyno::bloom {
namespace {

// With the digits that Redis uses: sizes depend on them.
constexpr double kLogTwo = 0.693147180559945;
constexpr double kLogTwoSquared = 0.480453013918201;
// The smallest error rate that a double can hold needs fewer.
constexpr uint32_t kHashesMax = 1100;
constexpr uint32_t kKnownOptions = 15;

// Completes a shape from its capacity and error rate.
std::optional<Shape> sized(Shape shape) {
  if (!(shape.error > 0) || shape.capacity == 0) return std::nullopt;
  shape.bits_per_item = -std::log(shape.error) / kLogTwoSquared;
  const double needed = static_cast<double>(shape.capacity) * shape.bits_per_item;
  if (needed > static_cast<double>(kFilterBytesMax * 8)) return std::nullopt;
  uint64_t bits = std::max<uint64_t>(static_cast<uint64_t>(needed), 1);
  shape.exponent = 0;
  if ((shape.options & kUnrounded) == 0) {
    shape.exponent = static_cast<uint8_t>(std::ilogb(std::max(needed, 1.0)) + 1);
    bits = uint64_t{1} << shape.exponent;
    const double spare = std::floor(static_cast<double>(bits) - needed);
    shape.capacity += static_cast<uint64_t>(spare / shape.bits_per_item);
  }
  shape.bytes = (bits + 63) / 64 * 8;
  shape.hashes = static_cast<uint32_t>(std::ceil(kLogTwo * shape.bits_per_item));
  return shape.is_valid() ? std::optional(shape) : std::nullopt;
}

}  // namespace

ItemHash ItemHash::of(std::string_view item) {
  const uint64_t start = murmur(item, kMurmurMultiplier);
  return {start, murmur(item, start)};
}

// Each layer halves the error rate, so that the sum of all stays below the filter's.
std::optional<Shape> Shape::first(uint64_t capacity, double error, uint32_t expansion,
                                  bool scales) {
  return sized({.options = kUnrounded | kWideHashes | (scales ? 0 : kNonScaling),
                .expansion = expansion,
                .capacity = capacity,
                .error = scales ? error / 2 : error});
}

std::optional<Shape> Shape::next() const {
  Shape larger = *this;
  larger.error /= 2;
  if (__builtin_mul_overflow(capacity, expansion, &larger.capacity)) return std::nullopt;
  return sized(larger);
}

bool Shape::is_valid() const {
  return (options & kWideHashes) != 0 && options <= kKnownOptions && capacity > 0 &&
         capacity <= kFilterBytesMax * 64 && error > 0 && error < 1 && bits_per_item > 0 &&
         std::isfinite(bits_per_item) && hashes > 0 && hashes <= kHashesMax && bytes > 0 &&
         bytes <= kFilterBytesMax && exponent < 64 && uint64_t{1} << exponent <= bytes * 8;
}

}  // namespace dyno::bloom
