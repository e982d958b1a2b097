// SPDX-License-Identifier: Apache-2.0
//
// The slots that a command locks. Private to the executor: only its files include this.
//
// seal() puts the slots in ascending order, so that no two commands wait for each other. Each
// thread reuses the memory of its last set.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {

// The slots that a command locks: a list of some, or a flag for all.
struct LockSet {
  // Scripts that may lock further slots could wait for each other, so they all lock this one. It is
  // the first, so that they hold no other while they wait for it.
  static constexpr SlotIndex kTurnSlot = 0;

  std::vector<SlotIndex> slots;  // Ascending, without duplicates, once sealed.
  bool all = false;
  std::vector<KeyHash> hashes;     // Of the keys, in the command's order.
  const Context* asker = nullptr;  // May have the hash of a key already.

  // An empty set with the memory of the last set that this thread gave back.
  static LockSet take() { return std::move(kept()); }
  void give_back() {
    if (hashes.capacity() > kKeptMax || slots.capacity() > kKeptMax) return;
    slots.clear();
    hashes.clear();
    all = false;
    asker = nullptr;
    kept() = std::move(*this);
  }
  void add(SlotIndex slot) { slots.push_back(slot); }
  [[nodiscard]] bool has_turn() const { return !slots.empty() && slots.front() == kTurnSlot; }
  void seal() {
    if (slots.size() < 2) return;
    if (slots.size() == 2) {
      if (slots[1] < slots[0]) std::swap(slots[0], slots[1]);
      if (slots[0] == slots[1]) slots.pop_back();
      return;
    }
    std::sort(slots.begin(), slots.end());
    slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
  }
  // Locking all slots takes time, and so counts as waiting.
  [[nodiscard]] Keyspace::Locking lock(Keyspace& keyspace, bool gives_up) const {
    if (!all && gives_up) return keyspace.lock_unless_busy(slots);
    if (!all) return {.has_waited = keyspace.lock(slots)};
    if (gives_up) return {true, keyspace.lock_all_unless_busy().busy_with};
    keyspace.lock_all();
    return {.has_waited = true};
  }
  // REQUIRES: the set is locked.
  void mark(Keyspace& keyspace, BusyWith with) const {
    BusySlots& busy = keyspace.busy_slots();
    for (uint32_t i = 0; all && i < kSlotCount; ++i) busy.mark(static_cast<SlotIndex>(i), with);
    for (SlotIndex slot : slots) busy.mark(slot, with);
  }
  void unlock(Keyspace& keyspace) const {
    if (all) return keyspace.unlock_all();
    for (SlotIndex slot : slots) keyspace.slot(slot).lock.unlock();
  }

 private:
  // Larger sets are not kept: a thread that once ran a huge MGET would hold the memory forever.
  static constexpr size_t kKeptMax = 1024;
  static LockSet& kept() {
    static thread_local LockSet set;
    return set;
  }
};

}  // namespace dyno
