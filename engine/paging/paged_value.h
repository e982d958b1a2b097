// SPDX-License-Identifier: Apache-2.0
//
// What the pager knows about one paged value; included only by its own files. Guarded by the lock
// of the key's slot. The key's name changes only under the pager's mutex, too.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "engine/paging/pager.h"
#include "engine/paging/reach.h"

namespace dyno {

struct Pager::Value final : Pages {
  using Pages::Pages;

  [[nodiscard]] static Value& of(const Entry* paged) {
    return static_cast<Value&>(*pages_of(paged));
  }
  // About the memory that the elements of records take.
  [[nodiscard]] static uint64_t bytes_of(Type type, uint64_t count, uint64_t record_bytes) {
    constexpr uint64_t kOverheadBytes[kTypeEnd] = {0, 0, 12, 24, 14};
    return record_bytes + count * kOverheadBytes[static_cast<size_t>(type)];
  }
  [[nodiscard]] uint64_t away_bytes(Type type) {
    return bytes_of(type, away(), directory().away_bytes());
  }
  // A rough estimate for so many elements, by those that it has had.
  [[nodiscard]] uint64_t bytes_of(uint64_t count) const {
    return count * (measured_bytes / measured_count);
  }

  int db = 0;
  std::string name;

  // Elements that were measured, and the memory that they took.
  uint64_t measured_count = 1;
  uint64_t measured_bytes = 0;
  int64_t counted_bytes = 0;  // Its share of Figures::memory_bytes.
  Boundary hand;              // Where the sweep goes on.

  std::map<uint64_t, Boundary> wanted;  // Pages to be read: their numbers, and where they begin.
  bool wants_all = false;
  int whole_reads = 0;  // While all pages are being read, none leaves.
  // When the latest wanted pages were read; the end is INT64_MAX until they all are.
  int64_t reading_began_us = 0;
  int64_t reading_ended_us = 0;
};

// A page that is away, as a thread remembers it while it reads the record without a lock.
struct Pager::Absent {
  uint64_t number = 0;
  Boundary begin;
};

}  // namespace dyno
