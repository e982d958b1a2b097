// SPDX-License-Identifier: Apache-2.0
#include "engine/types/hash/field_search.h"

#include "engine/keyspace/keyspace.h"

namespace dyno {

const uint8_t* FieldSearch::find(const uint8_t* value, uint32_t stride, std::string_view field,
                                 const packed::Encoded& item) {
  if (++searches_ == kLongSeries) fill_filter(value, stride);
  if (filter_ && !filter_->test(bit_of(field))) return nullptr;
  const uint8_t* const begin = packed::begin(value);
  const uint8_t* found = packed::find(begin + from_, packed::end(value), item, stride);
  if (found == nullptr) found = packed::find(begin, begin + from_, item, stride);
  if (found != nullptr) from_ = static_cast<size_t>(found - begin);
  return found;
}

size_t FieldSearch::bit_of(std::string_view field) {
  return element_position(field) % kFilterBits;
}

void FieldSearch::fill_filter(const uint8_t* value, uint32_t stride) {
  filter_ = std::make_unique<std::bitset<kFilterBits>>();
  packed::Item::Buffer buffer;
  for (const uint8_t* at = packed::begin(value); at < packed::end(value);) {
    note_added(packed::read(at).view(&buffer));
    for (uint32_t i = 0; i < stride; ++i) at = packed::next(at);
  }
}

}  // namespace dyno
