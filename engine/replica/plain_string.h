// SPDX-License-Identifier: Apache-2.0
//
// The replicated state of the most common key: a string that SET wrote as a whole, perhaps with a
// deadline. It is one stamp (inline_record.h), so SET over such a key, or of a new one, needs no
// record. The result is exactly what KeyState (key_state.h) would leave, at a fraction of the cost;
// tests/unit/engine/replica/plain_string_test.cc compares the two.
//
// REQUIRES: the slot is locked, and no KeyState of the key is open.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/replica.h"

namespace dyno {

class PlainString {
 public:
  PlainString(Replica& replica, SlotIndex slot, int db, std::string_view name);

  // Whether the key is such a string, or has no state at all. The other functions require it.
  [[nodiscard]] bool is_plain() const;
  // 0 if the key has no state.
  [[nodiscard]] Stamp stamp() const { return found_.latest(); }
  [[nodiscard]] bool is_timed() const { return found_.is_timed(); }
  // The key's share of the slot's digest.
  [[nodiscard]] Digest digest() const;
  // REQUIRES: InlineRecord::fits(stamp).
  void set(Stamp stamp, bool is_timed);

 private:
  Replica& replica_;
  ReplicaSlot& slot_;
  uint64_t hash_;
  uint64_t shared_hash_;  // As in digests.
  InlineRecord found_;
};

// Merges a delta if it is a SET that wins over a plain string, or makes a new key, and nothing has
// expired. Otherwise returns false and changes nothing. `hash` is that of the delta's key;
// `is_write`: the delta is no copied state. It says which write it replaced, and uses the key.
[[nodiscard]] bool merge_plain_string(Replica& replica, const Delta& delta, KeyHash hash,
                                      bool is_write, int64_t now_ms);

}  // namespace dyno
