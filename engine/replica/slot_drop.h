// SPDX-License-Identifier: Apache-2.0
//
// Drops old state from a slot: for a node that was away so long that the others have dropped
// tombstones of later removals (ring/repair/completeness/completeness.h). Unlike a deletion, this
// is not replicated, leaves no tombstones, and does not keep the dropped data from coming back.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replica/key_export.h"
#include "engine/replica/replica.h"
#include "engine/replica/slot_walk.h"

namespace dyno {

// Appends frames with the facts that are later than the stamp, if there are any, and the totals
// that these may have observed. `flushed`: the key's last flush, which counts as a fact. REQUIRES:
// a well-formed frame of one key.
void keep_later(std::string_view frame, Stamp limit, Stamp flushed, std::string* later);

// Requests the values on disk that may hold something later than the stamp. The slot is locked.
void ask_for_later(Replica& replica, SlotIndex index, Stamp limit);

// Drops one slot. Its values need not fit into memory together: what is to stay of each is saved
// while it is there. The slot is locked in both calls, and stays so between the last save() and
// drop().
class SlotDrop {
 public:
  // Up to where a key with this fact may be dropped.
  using LimitOf = std::function<Stamp(const Fact&)>;

  // With `limit_of`, each key is dropped up to the least limit of its facts, which is not before
  // `limit`.
  SlotDrop(SlotIndex index, Stamp limit, LimitOf limit_of = nullptr)
      : index_(index), limit_(limit), limit_of_(std::move(limit_of)), walk_(index) {}

  // Saves what is later than the stamp. False if values are on disk, which it then requests.
  // Also while a long slot loses its old keys, some in each call.
  [[nodiscard]] bool save(Replica& replica, int64_t unix_ms);
  // Empties the slot. Appends the frames that were saved, which the caller merges again as state.
  // Returns the number of keys that it had. REQUIRES: save() has just returned true.
  size_t drop(Replica& replica, std::string* later);

 private:
  struct Saved {
    // These show whether the key has changed, even while its value is on disk. They miss a late
    // tombstone from a peer, which the fill after the drop brings again.
    Stamp latest = 0;
    Digest version = {};
    std::string frame = {};
  };

  [[nodiscard]] Stamp flush_of_counters(Replica& replica, const NamedKey& key) const;
  [[nodiscard]] Stamp limit_of_key(std::string_view frame, Stamp flushed) const;
  void drop_some(Replica& replica);

  SlotIndex index_;
  Stamp limit_;
  LimitOf limit_of_;
  SlotWalk walk_;
  std::map<std::pair<int, std::string>, Saved> saved_;
  size_t key_count_ = 0;
};

}  // namespace dyno
