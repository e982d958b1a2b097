// SPDX-License-Identifier: Apache-2.0
//
// Writing a replicated key touches a handful of cache lines, which are rarely cached. Keys that are
// about to be written one after the other can have theirs fetched together.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/replica/replica.h"

namespace dyno {

// Prefetches what commands or merges will read. Changes nothing, and waits for no lock: it passes
// over slots that are taken, and holds the others for some microseconds.
class KeyPrefetch {
 public:
  // Prefetching more keys at once would waste cache.
  static constexpr size_t kKeysMax = 32;

  explicit KeyPrefetch(Replica& replica) : replica_(replica) {}

  [[nodiscard]] size_t room() const { return kKeysMax - count_; }
  // Ignores the key if there is no room, or no such database. `element` is the field or member that
  // will probably be written. The views must be valid until finish().
  void add(int db, std::string_view name, KeyHash hash, std::string_view element = {});
  void add(int db, std::string_view name) { add(db, name, replica_.keyspace().hash(name)); }
  // Fetches the rest for the keys that were added, and makes room for the next ones.
  void finish();

 private:
  struct Look {
    Slot* slot;
    const ReplicaSlot* replica_slot;
    uint32_t position;
    int db;
    uint64_t key_hash;
    std::string_view name;
    std::string_view element;  // The first, if the key was added several times in a row.
    bool has_lock;
  };
  // The elements of one key that was added several times in a row.
  struct Run {
    SlotIndex slot = 0;
    size_t count = 0;
    std::array<std::string_view, kKeysMax> elements;
  };

  void finish_run();
  // Takes the locks that are free, and returns the looks that they cover.
  [[nodiscard]] static std::span<Look> lock(std::span<Look> looks);
  // The keys' records, the elements' rows in these, and the elements of large values. The slots are
  // locked.
  void prefetch_records(std::span<const Look> looks) const;
  // Null unless the key has a large value. The slot is locked.
  [[nodiscard]] static const Entry* large_entry(const Look& look);

  Replica& replica_;
  size_t count_ = 0;
  std::array<Look, kKeysMax> looks_;
  Run run_;  // Of the last look.
};

// Takes a frame off the front, and returns the name of its first key; empty if it has none. Follows
// the grammar of delta.h without validating the frame, which merge() does.
[[nodiscard]] std::string_view take_first_key(std::string_view* frames);

// Prefetches the first key of each frame. A text may hold several frames, one after the other,
// and its bytes may be malformed. Returns the number of texts that were covered.
size_t prefetch_merges(Replica& replica, std::span<const std::string_view> texts);

}  // namespace dyno
