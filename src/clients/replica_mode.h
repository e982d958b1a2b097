// SPDX-License-Identifier: Apache-2.0
//
// What a single node refuses its clients while its data comes from elsewhere: from an RDB file, or
// from the source of REPLICAOF. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace dyno {

class ReplicaMode {
 public:
  enum class State : uint8_t {
    kOff,
    kFollowing,  // Writes are refused, if import.read_only says so.
    kLoading,    // The data is incomplete, so commands that use it are refused.
  };

  [[nodiscard]] State get() const { return state_.load(std::memory_order_relaxed); }
  void set(State state) { state_.store(state); }

 private:
  std::atomic<State> state_{State::kOff};
};

}  // namespace dyno
