// SPDX-License-Identifier: Apache-2.0
//
// The shortcut of plain_counter.h for a field that is a counter already, in a hash that has few of
// them and no field that will expire.
//
// REQUIRES: the slot is locked, and no KeyState of the key is open. One at a time in a thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/brief_edit.h"
#include "engine/replica/replica.h"

namespace dyno {

class PlainField {
 public:
  PlainField(Replica& replica, SlotIndex slot, int db, std::string_view name,
             std::string_view field);

  // Whether the field is such a counter, and the key not expired. What follows requires it.
  [[nodiscard]] bool is_plain(int64_t now_ms) const { return is_found_ && edit_.is_plain(now_ms); }
  // Of the key.
  [[nodiscard]] Stamp latest() const { return edit_.latest(); }
  // What HGET shows.
  [[nodiscard]] std::string text() const;

  // Only one of these two is called, once. If the record has no room for the result, they return
  // nothing and leave it as it was.
  // A write on this node. Returns its new total.
  [[nodiscard]] std::optional<Total> add(Stamp stamp, Amount amount);
  // Returns whether the sum has changed; also nothing if the total, or a later one, was known.
  [[nodiscard]] std::optional<bool> merge(const Total& total);

 private:
  // Without a stamp if the actor has none.
  [[nodiscard]] Total total_of(Actor actor) const;
  [[nodiscard]] bool store(const Total& before, const Total& after);

  Replica& replica_;
  ReplicaSlot& slot_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  Stamp flushed_;
  std::string_view field_;
  ElementName element_;
  BriefRecord* brief_;
  BriefEdit edit_;
  FewCounters& others_;
  SharedCounter& counter_;
  bool is_found_ = false;
};

// Merges a delta if it is one such increment. Otherwise returns false and changes nothing.
// The arguments are those of merge_plain_string().
[[nodiscard]] bool merge_plain_field(Replica& replica, const Delta& delta, KeyHash hash,
                                     bool is_write, int64_t now_ms);

}  // namespace dyno
