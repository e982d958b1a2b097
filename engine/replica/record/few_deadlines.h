// SPDX-License-Identifier: Apache-2.0
//
// A few shelved deadlines (shelved_deadlines.h) that all say "no deadline", as an increment leaves
// one for each field that it creates. They can be part of the key's brief record (brief_record.h):
// a full record with a table of them would take ten times as much as a small hash of counters.
//
//   few   := count:u8 size:u8 entry{count}              size: of all entries
//   entry := stamp:u64 size:u8 field
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/delta/stamp.h"

namespace dyno {

// Not thread-safe.
class FewDeadlines {
 public:
  static constexpr size_t kHeadBytes = 2;
  static constexpr size_t kBytesMax = kHeadBytes + UINT8_MAX;

  [[nodiscard]] size_t size() const { return count_; }
  [[nodiscard]] bool empty() const { return count_ == 0; }
  [[nodiscard]] size_t memory_bytes() const { return entries_.size(); }
  [[nodiscard]] std::optional<Stamp> find(std::string_view field) const;
  // False if there is no room. REQUIRES: the field has none.
  [[nodiscard]] bool add(std::string_view field, Stamp stamp);
  // Removes the field's, and returns it.
  [[nodiscard]] std::optional<Stamp> take(std::string_view field);
  // Calls visit(field, stamp) for all. It must not change them.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (size_t at = 0; at < entries_.size(); at = next(at)) visit(field_at(at), stamp_at(at));
  }

  // Writes `few`. REQUIRES: room for kBytesMax bytes. Returns the end.
  [[nodiscard]] uint8_t* write(uint8_t* at) const;
  // These three are given a `few`.
  [[nodiscard]] static FewDeadlines read(const uint8_t* at);
  [[nodiscard]] static size_t count_of(const uint8_t* at) { return at[0]; }
  [[nodiscard]] static size_t bytes_of(const uint8_t* at) { return kHeadBytes + at[1]; }

 private:
  static constexpr size_t kFieldAt = sizeof(Stamp) + 1;

  // These take and give the places of entries. That of a field without one is the end.
  [[nodiscard]] size_t place_of(std::string_view field) const;
  [[nodiscard]] size_t next(size_t at) const { return at + kFieldAt + field_at(at).size(); }
  [[nodiscard]] std::string_view field_at(size_t at) const {
    return {&entries_[at + kFieldAt], static_cast<uint8_t>(entries_[at + sizeof(Stamp)])};
  }
  [[nodiscard]] Stamp stamp_at(size_t at) const {
    Stamp stamp;
    std::memcpy(&stamp, &entries_[at], sizeof(stamp));
    return stamp;
  }

  std::string entries_;
  uint8_t count_ = 0;
};

}  // namespace dyno
