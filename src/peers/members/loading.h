// SPDX-License-Identifier: Apache-2.0
//
// How far a node of a ring is with loading: from its start, or from when it has stopped serving to
// be filled anew, until the other nodes count on it. PING, INFO and /readyz all follow from it.
//
// One thread calls look(), regularly. Any thread may read.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "ring/core/view.h"
#include "ring/membership/failure_detector.h"

namespace dyno {

class Loading {
 public:
  // One heartbeat tells the others of the state, and the next ones bring their leases.
  static constexpr int64_t kReadyAfterUs = 5 * FailureDetector::kHeartbeatUs;

  explicit Loading(int64_t now_us, bool has_peers = true)
      : ready_after_us_(has_peers ? kReadyAfterUs : 0), began_us_(now_us) {}

  // `slots_left`: AntiEntropy::slots_left().
  void look(int64_t now_us, const View::NodeView& own, uint64_t slots_left) {
    ready_us_ = own.may_read() ? std::min(ready_us_.load(), now_us + ready_after_us_) : kNever;
    if (own.state == NodeState::kLeaving) return;
    if (!own.is_being_filled()) {
      // A node on standby is not ready either, but that is no matter of its data.
      loaded_us_ = std::min(loaded_us_.load(), own.may_read() ? ready_us_.load() : now_us);
      share_ = 1;
      return;
    }
    if (loaded_us_.exchange(kNever) != kNever) {
      began_us_ = now_us;
      slots_most_ = 0;
      share_ = 0;
    }
    if (slots_left == 0) return;  // No pull runs.
    slots_most_ = std::max(slots_most_, slots_left);
    share_ = 1 - static_cast<double>(slots_left) / static_cast<double>(slots_most_);
  }

  [[nodiscard]] bool is_on(int64_t now_us) const { return now_us < loaded_us_.load(); }
  // It has served reads for so long that the others count on it.
  [[nodiscard]] bool is_ready(int64_t now_us) const { return now_us >= ready_us_.load(); }
  [[nodiscard]] int64_t began_us() const { return began_us_.load(); }
  // Of the copying from other nodes, from 0 to 1.
  [[nodiscard]] double share() const { return share_.load(); }

 private:
  const int64_t ready_after_us_;
  std::atomic<int64_t> began_us_;
  std::atomic<int64_t> loaded_us_{kNever};  // kNever while it is being filled.
  std::atomic<int64_t> ready_us_{kNever};   // kNever while it serves no reads.
  std::atomic<double> share_{0};
  uint64_t slots_most_ = 0;
};

}  // namespace dyno
