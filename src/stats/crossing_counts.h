// SPDX-License-Identifier: Apache-2.0
//
// How often each command of this process' clients had keys of several owners. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "protocol/check.h"

namespace dyno {

class CrossingCounts {
 public:
  // `command` is from CommandTable::index_of().
  void add(size_t command) {
    DYNO_CHECK(command < counts_.size());
    counts_[command].fetch_add(1, std::memory_order_relaxed);
  }
  [[nodiscard]] uint64_t of(size_t command) const {
    DYNO_CHECK(command < counts_.size());
    return counts_[command].load(std::memory_order_relaxed);
  }

  // Those that were scattered or gathered.
  [[nodiscard]] static CrossingCounts& split() {
    static CrossingCounts counts;
    return counts;
  }
  // Those that ran under locks. A transaction counts as EXEC.
  [[nodiscard]] static CrossingCounts& locked() {
    static CrossingCounts counts;
    return counts;
  }

 private:
  static constexpr size_t kCommandsMax = 2048;

  std::array<std::atomic<uint64_t>, kCommandsMax> counts_{};
};

}  // namespace dyno
