// SPDX-License-Identifier: Apache-2.0
//
// What type-independent code needs from every type: to free, copy, measure and name a value. Each
// type defines its ValueOps in its own file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "engine/keyspace/entry.h"

namespace dyno {

class Key;

// Elements that one call of ValueOps::compact looks at, roughly.
inline constexpr uint32_t kCompactedAtOnce = 32;

struct ValueOps {
  // Elements in memory (bytes for a string).
  size_t (*length)(const Entry* entry);
  // Bytes of the value inside the entry.
  size_t (*value_bytes)(const Entry* entry);
  // Frees what the value owns outside of the entry; the entry itself stays.
  void (*destroy)(Entry* entry);
  // Frees at least one and about `budget` elements of a large value; true when nothing is left, as
  // after destroy(). The value is in no table, and must not be read afterwards.
  bool (*destroy_some)(Entry* entry, size_t budget);
  // A copy under another name, with the same deadline.
  Entry* (*copy)(const Entry* entry, int db, std::string_view name);
  // What OBJECT ENCODING answers.
  std::string_view (*encoding_name)(const Entry* entry);
  // Bytes of the entry and all it owns; for large values an estimate from `samples` elements (0:
  // all).
  size_t (*memory_bytes)(const Entry* entry, size_t samples);
  // Records the effects that build this value from nothing under the key's name, its deadline
  // included. The caller has recorded kErase before.
  void (*record)(Key& key);

  // The rest is null for types that have no use for it.

  // Prefetches what looking up these elements will read.
  void (*prefetch)(const Entry* entry, std::span<const std::string_view> elements) = nullptr;
  // Moves the next few dozen allocations of a kLarge value out of thin spans (memory.h). `cursor`
  // is 0, or what the last call returned; 0 is returned at the end. The value may have changed in
  // between, or be another.
  uint64_t (*compact)(Entry* entry, uint64_t cursor) = nullptr;
  // The soonest deadline of an element; negative if there is none.
  int64_t (*next_deadline)(const Entry* entry) = nullptr;
};

[[nodiscard]] const ValueOps& value_ops(Type type);

extern const ValueOps kStringOps;
extern const ValueOps kListOps;
extern const ValueOps kSetOps;
extern const ValueOps kZSetOps;
extern const ValueOps kHashOps;
// For all others (types/all_types.cc).
[[nodiscard]] const ValueOps& registered_value_ops(Type type);

[[nodiscard]] inline const ValueOps& value_ops(const Entry* entry) {
  return value_ops(entry->type());
}

// The soonest deadline of a hash's fields or a set's members; -1 if there is none, or for any other
// type.
[[nodiscard]] int64_t next_element_deadline(const Entry* entry);

// Frees an entry that is in no table.
void destroy_entry(Entry* entry);

struct EntryDelete {
  void operator()(Entry* entry) const { destroy_entry(entry); }
};
using OwnedEntry = std::unique_ptr<Entry, EntryDelete>;

}  // namespace dyno
