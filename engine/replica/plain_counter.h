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
#include <string>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/replica.h"

namespace dyno {

class PlainCounter {
 public:
  PlainCounter(Replica& replica, SlotIndex slot, int db, std::string_view name);

  // The key has no state at all. Its first total also says that it has no deadline.
  [[nodiscard]] bool is_new() const { return is_new_; }
  // Whether the key is new, or such a counter and not expired. What follows requires it.
  [[nodiscard]] bool is_plain(int64_t now_ms) const;
  [[nodiscard]] const SharedCounter& counter() const { return counter_; }
  // What GET shows.
  [[nodiscard]] std::string text() const;
  // A write on this node. Returns its new total.
  [[nodiscard]] Total add(Stamp stamp, Amount amount);
  // Returns false if the total, or a later one of its actor, was known.
  bool merge(const Total& total);

 private:
  [[nodiscard]] Digest term_of(Actor actor) const;
  void store(Stamp stamp);

  Replica& replica_;
  ReplicaSlot& slot_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  Stamp flushed_;
  BriefRecord* brief_ = nullptr;  // Null if the key has none.
  bool is_new_ = false;
  KeyRecord record_;  // Not live if the key is no such counter.
  SharedCounter& counter_;
};

// Merges a delta if it is one such increment. Otherwise returns false and changes nothing.
// The arguments are those of merge_plain_string().
[[nodiscard]] bool merge_plain_counter(Replica& replica, const Delta& delta, KeyHash hash,
                                       bool is_write, int64_t now_ms);

}  // namespace dyno
