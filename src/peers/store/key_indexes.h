// SPDX-License-Identifier: Apache-2.0
//
// Finds the keys of a slot by the hash under which repair lists and pulls them (slot_digest.h).
//
// Each request asks for a few keys, so a slot's index is kept until the slot is listed again. That
// of a long slot (slot_walk.h) is built in steps, while the one before it goes on serving. Not
// thread-safe; the slot in question is locked in every call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/replica/replica.h"
#include "engine/replica/slot_walk.h"

namespace dyno {

struct IndexedKey {
  uint64_t listed_hash;  // Several keys may have the same.
  uint64_t key_hash;
  uint32_t position;  // In the slot's table. Also of a key that is gone: it may be written again.
  uint32_t name_end = 0;  // For KeyIndex::name_of(); 0: the name is not kept.
};

class KeyIndex {
 public:
  KeyIndex(Replica& replica, SlotIndex slot);

  // Visits or sorts about SlotWalk::kStepKeys keys.
  void build_some(Replica& replica);
  [[nodiscard]] bool is_built() const { return sorted_ == buckets_.size(); }
  [[nodiscard]] size_t size() const { return size_; }

  // These two require is_built().
  [[nodiscard]] std::span<const IndexedKey> find(uint64_t listed_hash) const;
  // The least hash of a key that is not below this one.
  [[nodiscard]] std::optional<uint64_t> first_from(uint64_t listed_hash) const;
  // Short names of small slots are kept, which saves a search of the slot's table.
  [[nodiscard]] std::optional<ReplicaSlot::KeyName> name_of(const IndexedKey& key) const;

 private:
  [[nodiscard]] uint32_t keep_name(int db, std::string_view name);
  [[nodiscard]] size_t bucket_of(uint64_t hash) const {
    return (hash >> 32) * buckets_.size() >> 32;
  }
  // The position of the bucket's first key whose hash is not below this one.
  [[nodiscard]] size_t seek(const std::vector<IndexedKey>& bucket, uint64_t hash) const;

  SlotWalk walk_;
  std::vector<std::vector<IndexedKey>> buckets_;  // Ranges of hashes, each quick to sort.
  std::string names_;  // Each is followed by a byte for its size, and two for its database.
  size_t sorted_ = 0;
  size_t size_ = 0;
  mutable size_t sought_ = 0;  // By the last seek(): lists and pulls ask in ascending order.
};

class KeyIndexes {
 public:
  explicit KeyIndexes(Replica& replica) : replica_(replica) {}

  // The next index of the slot is to have all keys that there are now.
  void renew(SlotIndex slot, int64_t now_ms);
  // Takes a step towards the index of a long slot. True: of() is quick, and follows all renew().
  [[nodiscard]] bool prepare(SlotIndex slot, int64_t now_ms);
  // The latest index that is complete. If there is none, it is built at once. Valid until the next
  // call.
  [[nodiscard]] const KeyIndex& of(SlotIndex slot, int64_t now_ms);
  // These two need no lock.
  [[nodiscard]] bool empty() const { return slots_.empty(); }
  void drop_unused(int64_t now_ms);

 private:
  struct Kept {
    std::optional<KeyIndex> built;
    std::optional<KeyIndex> next;
    int64_t used_ms = 0;

    [[nodiscard]] bool is_long() const {
      return next || (built && built->size() > SlotWalk::kStepKeys);
    }
  };

  [[nodiscard]] Kept& use(SlotIndex slot, int64_t now_ms);
  void build_some(SlotIndex slot, Kept& kept);
  void make_room();

  Replica& replica_;
  std::map<SlotIndex, Kept> slots_;
  int64_t used_ms_ = 0;
  int64_t looked_ms_ = 0;  // By drop_unused().
};

}  // namespace dyno
