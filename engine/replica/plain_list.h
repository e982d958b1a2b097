// SPDX-License-Identifier: Apache-2.0
//
// A shortcut for the most common write to a list: one element is pushed, later than all else that
// has happened to the key, and none was removed lately. The result is what KeyState (key_state.h)
// would leave; tests/unit/engine/replica/plain_string_test.cc compares the two.
//
// REQUIRES: the slot is locked, and no KeyState of the key is open.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/brief_edit.h"
#include "engine/replica/replica.h"

namespace dyno {

class PlainList {
 public:
  PlainList(Replica& replica, SlotIndex slot, int db, std::string_view name);

  // Whether the key is such a list, and not expired. What follows requires it.
  [[nodiscard]] bool is_plain(int64_t now_ms) const { return size_ != 0 && edit_.is_plain(now_ms); }
  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] Stamp latest() const { return edit_.latest(); }
  // At most once. REQUIRES: a pushed item that is later than latest().
  void push(const ItemId& id);

 private:
  Replica& replica_;
  ReplicaSlot& slot_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  BriefRecord* brief_;
  BriefEdit edit_;
  size_t size_ = 0;
};

// Merges a delta if it is one such push. Otherwise returns false and changes nothing.
// The arguments are those of merge_plain_string().
[[nodiscard]] bool merge_plain_push(Replica& replica, const Delta& delta, KeyHash hash,
                                    bool is_write, int64_t now_ms);

}  // namespace dyno
