// SPDX-License-Identifier: Apache-2.0
//
// A shortcut for the most common increments: a whole number is added to a new key, or to a string
// that is a counter already and that no write has replaced lately. The result is exactly what
// KeyState (key_state.h) would leave, at a fraction of the cost;
// tests/unit/engine/replica/plain_string_test.cc compares the two.
//
// REQUIRES: the slot is locked, and no KeyState of the key is open. One at a time in a thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/inline_counter.h"
#include "engine/replica/replica.h"

namespace dyno {

// Whether the counter is a sum of whole numbers, of which nothing is observed, with room for a
// further actor.
[[nodiscard]] bool is_plain_sum(const SharedCounter& counter);

class PlainCounter {
 public:
  PlainCounter(Replica& replica, SlotIndex slot, int db, std::string_view name);

  // The key has no state at all. Its first total also says that it has no deadline.
  [[nodiscard]] bool is_new() const { return row_.word == 0; }
  // Whether the key is new, or such a counter and not expired. What follows requires it.
  [[nodiscard]] bool is_plain(int64_t now_ms) const {
    return is_plain_ && (deadline_ms_ < 0 || deadline_ms_ > now_ms);
  }
  // The largest stamp in the counter.
  [[nodiscard]] Stamp latest() const { return running_ ? row_.latest() : counter_.latest(); }
  // What GET shows.
  [[nodiscard]] std::string text() const;

  // Only one of these two is called, once.
  // A write on this node. Returns its new total.
  [[nodiscard]] Total add(Stamp stamp, __int128 amount);
  // Returns false if the total, or a later one of its actor, was known.
  bool merge(const Total& total);

 private:
  // Makes a record and a counter of the row. False if the key is no counter.
  bool unpack();
  // False, and nothing has changed, unless the row can tell the running total's new sum.
  [[nodiscard]] bool advance(Stamp stamp, __int128 sum);
  [[nodiscard]] Digest term_of(Actor actor) const;
  void store(Stamp stamp);

  Replica& replica_;
  ReplicaSlot& slot_;
  int db_;
  std::string_view name_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  Stamp flushed_;
  InlineRecord row_;
  int64_t deadline_ms_ = -1;
  bool is_plain_ = false;
  // One of these two has the state.
  std::optional<RunningTotal> running_;
  std::optional<KeyRecord> record_;
  SharedCounter& counter_;  // Of `record_`.
};

// Merges a delta if it is one such increment. Otherwise returns false and changes nothing.
// The arguments are those of merge_plain_string().
[[nodiscard]] bool merge_plain_counter(Replica& replica, const Delta& delta, KeyHash hash,
                                       bool is_write, int64_t now_ms);

}  // namespace dyno
