// SPDX-License-Identifier: Apache-2.0
//
// What counts against maxmemory besides the data set: buffers, hints, tombstones, the work of the
// disk. The data set and other_bytes() together are INFO's used_memory, except for folds.
//
// One thread calls look(), ten times a second. Any thread may read.
#pragma once

#include <atomic>
#include <cstdint>

#include "engine/base/limits.h"
#include "engine/replica/replica.h"
#include "src/config/config.h"
#include "src/os/late_pointer.h"
#include "src/storage/host/lasting_memory.h"

namespace dyno {

// How much data the node can hold; 0: any amount, since it evicts or moves values to disk.
[[nodiscard]] inline uint64_t data_limit_bytes(const Config& config, const Limits& limits) {
  const bool is_bound =
      config.storage.mode == StorageMode::kOff &&
      (limits.policy() == EvictionPolicy::kNoEviction || limits.maxmemory_bytes == 0);
  return is_bound ? static_cast<uint64_t>(limits.memory_bytes()) : 0;
}

class MemoryBudget {
 public:
  MemoryBudget(const Config& config, const Limits& limits) : config_(config), limits_(limits) {}

  // If the node keeps replicated state.
  void follow(const Replica::Counts& counts) { replica_.set(&counts); }

  struct Facts {
    int64_t allocated_bytes = 0;   // By the whole process.
    int64_t data_bytes = 0;        // Of those, the data set.
    int64_t compacting_bytes = 0;  // Taken by the disk's compactions.
    int64_t folding_bytes = 0;
    int64_t hint_bytes = 0;
    bool is_of_ring = false;
    bool is_reading = false;  // The data on disk, after a start.
    bool runs_writes = true;
  };
  void look(int64_t now_ms, const Facts& facts);

  // Whether keys are removed to stay within maxmemory. With storage.mode = spill the policy only
  // chooses what goes to disk.
  [[nodiscard]] bool evicts() const {
    return limits_.policy() != EvictionPolicy::kNoEviction &&
           config_.storage.mode != StorageMode::kSpill;
  }
  // Memory in use besides the data set, as of the last look.
  [[nodiscard]] int64_t other_bytes() const { return other_bytes_.load(); }
  // The part of it that keys are evicted for, less the tombstones inside the data set.
  [[nodiscard]] int64_t evicting_bytes() const {
    return lasting_bytes_.load(std::memory_order_relaxed) - tombstone_bytes();
  }
  // Memory of hints and of tombstones of deleted keys, which maxmemory leaves out: evicting keys
  // would only add to it, and both have limits of their own.
  [[nodiscard]] int64_t uncounted_bytes() const {
    return hint_bytes_.load(std::memory_order_relaxed) + tombstone_bytes();
  }
  // The most that the process has had allocated, `allocated_bytes` included.
  int64_t note_peak(int64_t allocated_bytes);

 private:
  [[nodiscard]] int64_t tombstone_bytes() const;
  // Of the memory besides the data set, so much counts at once (lasting_memory.h).
  [[nodiscard]] int64_t usual_other_bytes(bool is_of_ring) const;

  const Config& config_;
  const Limits& limits_;
  LatePointer<const Replica::Counts> replica_;
  std::atomic<int64_t> other_bytes_{0};
  int64_t fold_bytes_ = 0;                 // What other_bytes_ leaves out at most.
  LastingMemory lasting_;                  // Without hints.
  std::atomic<int64_t> lasting_bytes_{0};  // Those of lasting_, and tombstones on the heap.
  std::atomic<int64_t> hint_bytes_{0};
  std::atomic<int64_t> peak_bytes_{0};
};

}  // namespace dyno
