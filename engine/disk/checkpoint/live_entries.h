// SPDX-License-Identifier: Apache-2.0
//
// The entries of the groups' logs that a write-ahead log has, and that are not erased. No
// checkpoint has them, so their segments must stay. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "engine/replica/delta/log_entry.h"

namespace dyno {

class LiveEntries {
 public:
  void put(const GroupEntry& kept, uint64_t segment) {
    erase(kept.id());
    bytes_ += bytes_of(*kept.entry);
    entries_.emplace(kept.id(), Live{kept.entry, segment});
  }
  void erase(const EntryId& id) {
    if (const auto erased = entries_.extract(id)) bytes_ -= bytes_of(*erased.mapped().entry);
  }

  // Null if there is none.
  [[nodiscard]] const LogEntry* find(const EntryId& id) const {
    const auto found = entries_.find(id);
    return found == entries_.end() ? nullptr : found->second.entry.get();
  }
  [[nodiscard]] std::vector<GroupEntry> all() const {
    std::vector<GroupEntry> all;
    all.reserve(entries_.size());
    for (const auto& [id, live] : entries_) all.push_back({id.group, live.entry});
    return all;
  }
  // The first segment that has any; at most `latest`.
  [[nodiscard]] uint64_t oldest_segment(uint64_t latest) const {
    for (const auto& [id, live] : entries_) latest = std::min(latest, live.segment);
    return latest;
  }
  // About what they take in the log.
  [[nodiscard]] uint64_t byte_count() const { return bytes_; }

 private:
  struct Live {
    SharedEntry entry;
    uint64_t segment = 0;
  };

  [[nodiscard]] static uint64_t bytes_of(const LogEntry& entry) {
    constexpr uint64_t kHeadBytes = 64;
    return kHeadBytes + entry.byte_count();
  }

  std::map<EntryId, Live> entries_;
  uint64_t bytes_ = 0;
};

}  // namespace dyno
