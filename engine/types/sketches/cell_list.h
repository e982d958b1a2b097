// SPDX-License-Identifier: Apache-2.0
//
// Cells as bytes: in deltas, in before-images, and in a value that has left memory.
//
//   cell := table index stamp (block:32 | size text)        numbers are varints
//
// The timestamp is XORed with a base that the reader knows, which makes it short.
#pragma once

#include <string>
#include <string_view>

#include "engine/types/byte_reader.h"
#include "engine/types/sketches/kind.h"

namespace dyno::sketches {

// A list ends when it has about this size.
inline constexpr size_t kListBytes = 32 << 10;

inline void append_cell(std::string* list, const Cell& cell, Stamp base) {
  append_varint(list, table_of(cell.address));
  append_varint(list, index_of(cell.address));
  append_varint(list, cell.stamp ^ base);
  if (table_of(cell.address) == kTextTable) append_varint(list, cell.bytes.size());
  list->append(cell.bytes);
}

// Returns false, perhaps after some calls, if the list is malformed.
template <class Visit>
bool for_each_listed(std::string_view list, Stamp base, Visit&& visit) {
  for (ByteReader in(list); !in.is_done();) {
    const uint64_t table = in.varint();
    const uint64_t index = in.varint();
    const Stamp stamp = in.varint() ^ base;
    const std::string_view bytes = table == kTextTable ? in.sized() : in.bytes(kBlockBytes);
    if (in.failed() || table > kTextTable || index > UINT32_MAX) return false;
    visit(Cell{address_of(static_cast<uint32_t>(table), index), stamp, bytes});
  }
  return true;
}

// Whether it is well-formed, with cells inside the extent and timestamps in the range.
[[nodiscard]] inline bool is_valid_list(std::string_view list, Stamp base, const Extent& extent,
                                        Stamp oldest, Stamp latest) {
  bool fits = latest < kStampTopBit;
  const auto check = [&](const Cell& cell) {
    const uint64_t index = index_of(cell.address);
    const bool is_inside = table_of(cell.address) == kTextTable
                               ? index < extent.texts
                               : index * kBlockBytes < extent.table_bytes;
    fits = fits && is_inside && cell.stamp >= oldest && cell.stamp <= latest;
  };
  return for_each_listed(list, base, check) && fits;
}

}  // namespace dyno::sketches
