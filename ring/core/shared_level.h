// SPDX-License-Identifier: Apache-2.0
//
// The consistency level of reads, or of writes, for the clients of all nodes. It may be changed at
// any node, also without a majority; heartbeats carry it, and the latest change wins. The catalog
// stores it, and says when it was last unset.
//
//   word := time:56 level:8     high bits first. The time of a change is in ms of Unix time, and
//                               above that of all changes known before; 0: as configured
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>

#include "ring/core/request.h"

namespace dyno {

class SharedLevel {
 public:
  [[nodiscard]] Level get() const { return level_of(word_.load(std::memory_order_relaxed)); }
  void set(Level level, int64_t unix_ms) {
    const std::lock_guard lock(mutex_);
    const auto time = static_cast<uint64_t>(std::max<int64_t>(unix_ms, 0));
    word_.store(word_of(std::max({time, time_of(word_.load()) + 1, unset_at_ + 1}), level));
    is_chosen_.store(true);
  }
  // Changes up to that time no longer count. INT64_MAX: up to the last that is known.
  void unset(int64_t unix_ms) {
    const std::lock_guard lock(mutex_);
    const uint64_t time = time_of(word_.load());
    unset_at_ = std::max(unset_at_, unix_ms == INT64_MAX ? time : static_cast<uint64_t>(unix_ms));
    if (time == 0 || time > unset_at_) return;
    word_.store(word_of(0, configured_));
    is_chosen_.store(is_configured_);
  }
  // Otherwise it is the default, which depends on the ring (ring/coordinator/level_rules.h).
  [[nodiscard]] bool is_chosen() const { return is_chosen_.load(std::memory_order_relaxed); }
  // Nobody has asked for the level that it has now.
  void set_default() { is_chosen_.store(false); }
  // The level is this node's own from now on, and yields to every change.
  void set_configured() {
    const std::lock_guard lock(mutex_);
    configured_ = get();
    is_configured_ = is_chosen();
    word_.store(word_of(0, configured_));
  }

  // What other nodes are told; 0: nothing.
  [[nodiscard]] uint64_t change() const {
    const uint64_t word = word_.load();
    return time_of(word) == 0 ? 0 : word;
  }
  // Takes what change() has returned at another node. False if it cannot have.
  [[nodiscard]] bool merge(uint64_t change) {
    if (static_cast<size_t>(level_of(change)) >= kLevelCount) return false;
    // Later changes need room above it.
    if (time_of(change) == 0 || time_of(change) >= kTimeMax) return true;
    const std::lock_guard lock(mutex_);
    if (time_of(change) <= unset_at_) return true;
    word_.store(std::max(word_.load(), change));
    is_chosen_.store(true);
    return true;
  }

 private:
  static constexpr unsigned kLevelBits = 8;
  static constexpr uint64_t kTimeMax = uint64_t{1} << 55;

  static uint64_t word_of(uint64_t time, Level level) {
    return time << kLevelBits | static_cast<uint8_t>(level);
  }
  static uint64_t time_of(uint64_t word) { return word >> kLevelBits; }
  static Level level_of(uint64_t word) { return static_cast<Level>(word & UINT8_MAX); }

  std::atomic<uint64_t> word_{0};
  std::atomic<bool> is_chosen_{false};
  std::mutex mutex_;  // Held to change those. Guards what follows.
  Level configured_ = Level::kDcQuorum;
  bool is_configured_ = false;
  uint64_t unset_at_ = 0;
};

struct SharedLevels {
  SharedLevel read;
  SharedLevel write;
};

}  // namespace dyno
