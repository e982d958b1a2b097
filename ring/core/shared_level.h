// SPDX-License-Identifier: Apache-2.0
//
// The consistency level of reads, or of writes, for the clients of all nodes. It may be changed at
// any node; heartbeats carry it, and the latest change wins. So it also reaches nodes that were
// away or are restarted, for as long as any process that knows it runs.
//
//   word := time:56 level:8     high bits first. The time of a change is in ms of Unix time, and
//                               above that of all changes known before; 0: as configured
//
// Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "engine/replica/delta/stamp.h"
#include "ring/core/request.h"

namespace dyno {

class SharedLevel {
 public:
  [[nodiscard]] Level get() const { return level_of(word_.load(std::memory_order_relaxed)); }
  void set(Level level, int64_t unix_ms) {
    is_chosen_.store(true);
    uint64_t old = word_.load();
    const auto time = static_cast<uint64_t>(std::max<int64_t>(unix_ms, 0));
    while (!word_.compare_exchange_weak(old, word_of(std::max(time, time_of(old) + 1), level))) {
    }
  }
  // Otherwise it is the default, which depends on the ring (ring/coordinator/level_rules.h).
  [[nodiscard]] bool is_chosen() const { return is_chosen_.load(std::memory_order_relaxed); }
  // Nobody has asked for the level that it has now.
  void set_default() { is_chosen_.store(false); }
  // The level is this node's own from now on, and yields to every change.
  void set_configured() { word_.store(word_of(0, get())); }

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
    raise_to(word_, change);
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
};

struct SharedLevels {
  SharedLevel read;
  SharedLevel write;
};

}  // namespace dyno
