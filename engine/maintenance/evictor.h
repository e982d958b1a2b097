// SPDX-License-Identifier: Apache-2.0
//
// Keeps the data set below maxmemory by evicting the keys that the policy ranks lowest, as Redis
// does: it samples a few keys, remembers the worst ones seen lately, and evicts the worst of those.
//
// With storage, values that memory has no room for move to disk instead (cold_keys.h); the evictor
// then only chooses the keys.
//
// Used memory is what live objects take plus what the process reports besides (clients' buffers).
// Deleted values that await freeing are freed before anything is evicted.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "engine/execution/executor.h"

namespace dyno {

// Thread-safe.
class Evictor {
 public:
  // With `moves`, evicted values move to disk, so every key is a candidate whose value may go
  // there: by LFU or at random where the policy says so, else by LRU.
  explicit Evictor(Executor& executor, bool moves = false);

  // Called before every command while there is a limit: cheap while memory is well below it. True
  // when used memory is within maxmemory, or at least shrinking: a call takes half a millisecond at
  // most, and later calls continue its work. The caller holds no slot's lock.
  [[nodiscard]] bool make_room();
  // Whether a call has run out of time since this was last asked. Commands may be too rare to
  // finish its work, or each write more than a call frees.
  [[nodiscard]] bool take_unfinished() {
    return is_unfinished_.load(std::memory_order_relaxed) && is_unfinished_.exchange(false);
  }
  // The limit or the policy has changed: there may be work, though no command comes.
  void note_unfinished() { is_unfinished_.store(true); }
  // As make_room(), for a thread that must not wait for the slots of a script.
  void go_on();

  static constexpr int64_t kMoverPatienceUs = ColdKeys::kMoverPatienceUs;

  struct Candidate {
    int64_t score;
    int db;
    std::string key;
  };
  // The best known candidate for eviction, if any; it may have been used or removed since it was
  // sampled. The caller holds no slot's lock.
  [[nodiscard]] std::optional<Candidate> find_worst(int64_t now_ms) {
    return find_worst(now_ms, moves_ ? kMoverPatienceUs : SlotLock::kForEver);
  }
  // The same among the few keys that lie around a position of a slot.
  [[nodiscard]] std::optional<Candidate> find_worst_near(SlotIndex slot, uint32_t position,
                                                         int64_t now_ms) const;
  // The higher the score, the sooner the policy evicts the key; -1: never. The key's slot is
  // locked.
  [[nodiscard]] int64_t score(const Entry* entry, int64_t now_ms) const;

  // Reads the bytes that count besides the data set, such as clients' buffers. Set before the
  // threads start.
  void set_other_bytes(int64_t (*read)(void*), void* argument) {
    other_bytes_ = read;
    other_argument_ = argument;
  }
  // With `moves`: under a volatile- policy, values of keys with a deadline stay. Call it before the
  // threads start.
  void leave_volatile_keys() { leaves_volatile_ = true; }
  // With `moves`: values for which this is true stay, unless they can be paged. It is asked while
  // the key's slot is locked. Call it before the threads start.
  void leave_values(std::function<bool(const Entry*)> is_needed) {
    is_needed_ = std::move(is_needed);
  }
  // The number of keys, or only of those that will expire, in all databases.
  [[nodiscard]] static int64_t count_keys(bool volatile_only);
  // The number that is compared with maxmemory.
  [[nodiscard]] int64_t used_bytes() const;
  // A cheap estimate of it, exact as to this thread's own changes.
  [[nodiscard]] int64_t estimated_bytes() const;

 private:
  static constexpr int kSamplesMax = 64;
  using Batch = std::array<const Entry*, kSamplesMax>;
  class Pool;
  struct Search;
  [[nodiscard]] static Pool& pool();

  // `patience_us`, here and below: how long to wait for a slot when no other has a candidate.
  [[nodiscard]] bool evict_until(int64_t limit, int64_t patience_us);
  // Removes one key; false when the policy finds none.
  [[nodiscard]] bool evict_one(int64_t now_ms, int64_t patience_us);
  [[nodiscard]] std::optional<Candidate> find_worst(int64_t now_ms, int64_t patience_us);
  // Removes the candidate if it still is one.
  [[nodiscard]] bool evict(const Candidate& candidate, int64_t now_ms);
  // Samples some random keys; false when there are none.
  bool sample(Pool* pool, int wanted, int64_t now_ms, int64_t patience_us);
  // The same in one slot; false when it stays locked.
  bool sample_slot(SlotIndex index, int64_t now_ms, Search* search, Pool* pool) const;
  // Collects the next few of a slot's keys that may be evicted; the slot is locked.
  [[nodiscard]] size_t gather(const Slot& slot, Search* search, Batch* batch) const;
  [[nodiscard]] EvictionPolicy policy() const;
  [[nodiscard]] bool may_move(const Entry* entry) const;

  Executor& executor_;
  const bool moves_;
  bool leaves_volatile_ = false;
  std::function<bool(const Entry*)> is_needed_;
  int64_t (*other_bytes_)(void*) = nullptr;
  void* other_argument_ = nullptr;
  std::atomic<int64_t> leaving_bytes_{0};  // Of values that are being evicted.
  std::atomic<bool> is_unfinished_{false};
};

}  // namespace dyno
