// SPDX-License-Identifier: Apache-2.0
//
// The parts (replica/delta/part.h) of a filter. Each tells of one layer, and creates it if need be.
// Parts of one name do not replace each other: they all hold.
//
//   name  := number options expansion capacity error:f64 bits_per_item:f64 hashes bytes exponent
//   value := 0:u8 actor:u32 items (start:u64 stride:u64)*       the actor's total, and items added
//          | 1:u8 offset byte+                                  bits that are set
//
// Numbers without a size are varints. A part is born with its filter.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/delta/part.h"
#include "engine/types/bloom/filter.h"

namespace dyno::bloom {

// A layer's bits travel in blocks of this size, unless they are all 0.
inline constexpr size_t kBlockBytes = 32 << 10;

struct LayerPart {
  LayerName layer;
  Layer::Count count{};
  std::string_view hashes;
  uint64_t offset = 0;
  std::string_view bits;

  template <class Visit>
  void for_each_hash(Visit&& visit) const {
    for (size_t at = 0; at < hashes.size(); at += sizeof(ItemHash)) {
      ItemHash item;
      std::memcpy(&item, hashes.data() + at, sizeof(item));
      visit(item);
    }
  }
};

// Nothing if no writer may have made it.
[[nodiscard]] std::optional<LayerPart> read_part(const KeyPart& part);

[[nodiscard]] std::string part_name(const LayerName& layer);
[[nodiscard]] std::string items_value(Layer::Count count, std::string_view hashes = {});
[[nodiscard]] std::string bits_value(uint64_t offset, std::string_view bits);

extern const PartFormat kPartFormat;

}  // namespace dyno::bloom
