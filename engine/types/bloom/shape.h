// SPDX-License-Identifier: Apache-2.0
//
// The size of one layer of a Bloom filter, and the bits that an item sets in it. Both are as in
// Redis, so that a filter gives the same answers after an import or an export.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace dyno::bloom {

// Of all layers of a filter.
inline constexpr uint64_t kFilterBytesMax = uint64_t{500} << 20;
inline constexpr size_t kLayersMax = 1024;

// Redis' options of a filter. Without kWideHashes it is from before 2018, and is refused.
inline constexpr uint32_t kUnrounded = 1;
inline constexpr uint32_t kWideHashes = 4;
inline constexpr uint32_t kNonScaling = 8;

struct ItemHash {
  uint64_t start;
  uint64_t stride;

  [[nodiscard]] static ItemHash of(std::string_view item);
  friend auto operator<=>(const ItemHash&, const ItemHash&) = default;
};

struct Shape {
  // Of the filter.
  uint32_t options = 0;
  uint32_t expansion = 0;
  // Of the layer.
  uint64_t capacity = 0;
  double error = 0;
  double bits_per_item = 0;
  uint32_t hashes = 0;
  uint64_t bytes = 0;
  uint8_t exponent = 0;  // If not 0, only two to this power of the bits are used.

  // The first layer of a filter, and the one after this. Nothing if it would be too large.
  [[nodiscard]] static std::optional<Shape> first(uint64_t capacity, double error,
                                                  uint32_t expansion, bool scales);
  [[nodiscard]] std::optional<Shape> next() const;

  [[nodiscard]] bool scales() const { return (options & kNonScaling) == 0; }
  // For one from elsewhere.
  [[nodiscard]] bool is_valid() const;

  // Calls visit(bit) for the item's bits, until it returns false. Returns whether it never did. Bit
  // 0 is the lowest of the first byte.
  template <class Visit>
  bool for_each_bit(ItemHash item, Visit&& visit) const {
    const uint64_t bits = exponent != 0 ? uint64_t{1} << exponent : bytes * 8;
    for (uint32_t i = 0; i < hashes; ++i) {
      if (!visit((item.start + i * item.stride) % bits)) return false;
    }
    return true;
  }

  friend auto operator<=>(const Shape&, const Shape&) = default;
};

}  // namespace dyno::bloom
