// SPDX-License-Identifier: Apache-2.0
//
// A series of searches in one packed hash, as for an HSET of hundreds of fields. Each by itself
// would read half of the fields, or all for one that is new. Here a search begins where the last
// one has ended, since a client names its fields in the same order each time, and in a long series
// a Bloom filter (one hash function) tells most missing fields.
//
// REQUIRES: between two searches the hash changes only in the value that was found last, or by a
// field at its end of which note_added() is told. After any other change, call reset().
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/types/shared/packed.h"

namespace dyno {

class FieldSearch {
 public:
  // A series is long from here on. Filling the filter costs as much as a few searches.
  static constexpr size_t kLongSeries = 24;

  // As packed::find(), in the packed value at `value`. `item` is `field`, encoded.
  [[nodiscard]] const uint8_t* find(const uint8_t* value, uint32_t stride, std::string_view field,
                                    const packed::Encoded& item);
  void note_added(std::string_view field) {
    if (filter_) filter_->set(bit_of(field));
  }
  void reset() {
    from_ = searches_ = 0;
    filter_.reset();
  }

 private:
  // With the default limit of 512 fields, at most one missing field in 16 passes.
  static constexpr size_t kFilterBits = 8192;

  [[nodiscard]] static size_t bit_of(std::string_view field);
  void fill_filter(const uint8_t* value, uint32_t stride);

  size_t from_ = 0;  // Offset of a field in the run, or 0.
  size_t searches_ = 0;
  std::unique_ptr<std::bitset<kFilterBits>> filter_;
};

}  // namespace dyno
