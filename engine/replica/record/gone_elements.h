// SPDX-License-Identifier: Apache-2.0
//
// The removed elements of a key, with the stamps of their removal. Every change updates a digest
// over them, so that reads can compare it at no cost, however many elements there are.
//
//   value := stamp:u64                           of a row of name_table.h
//
// Elements are named as in element_name.h. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/replica/delta/stamp.h"
#include "engine/replica/record/name_table.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

class GoneElements {
 public:
  [[nodiscard]] size_t size() const { return stamps_.size(); }
  [[nodiscard]] bool empty() const { return stamps_.empty(); }
  [[nodiscard]] size_t memory_bytes() const { return sizeof(*this) + stamps_.memory_bytes(); }
  // For prefetching.
  [[nodiscard]] const NameTable& table() const { return stamps_; }
  // As that of NameTable.
  uint32_t leave_thin_spans(uint32_t from) { return stamps_.leave_thin_spans(from); }
  // 0 if the element is not among them.
  [[nodiscard]] Stamp find(std::string_view name) const;
  // As NameTable::scan(), with visit(name, stamp).
  template <class Visit>
  uint32_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    return stamps_.scan(from, wanted, [&](NameTable::Row row) { visit(row->name(), read(*row)); });
  }
  // Equal if the same elements were removed at the same stamps, whatever the key.
  [[nodiscard]] Digest digest() const { return digest_; }

  // Adds an element that was removed at `stamp`, or raises its stamp. `hash` is the cluster's.
  // Returns false if it had that stamp already, or a later one.
  bool add(const DigestHash& hash, std::string_view name, Stamp stamp);
  // Returns whether it was there.
  bool erase(const DigestHash& hash, std::string_view name);
  // Erases the elements that were removed at `stamp` or before. If there are more than `wanted`, it
  // only looks at the next so many of a round. Returns true at the end of the round.
  bool erase_until(const DigestHash& hash, Stamp stamp, size_t wanted);

 private:
  [[nodiscard]] static Stamp read(const NameTable::Node& node);

  NameTable stamps_;
  Digest digest_;
};

}  // namespace dyno
