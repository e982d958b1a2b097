// SPDX-License-Identifier: Apache-2.0
//
// Tells a lane's thread when its commit waits (commit_wait.h) may have new outcomes, and has the
// thread woken for that.
#pragma once

#include <cstdint>
#include <utility>

#include "ring/consensus/proposals/shared_logs.h"

namespace dyno {

class CommitWaitWatch {
 public:
  CommitWaitWatch(SharedLogs& logs, uint16_t lane) : logs_(logs), lane_(lane) {}

  // There is a further one.
  void note_added() { has_new_ = true; }
  // Call it at the end of each turn in which some are pending.
  [[nodiscard]] bool is_due() {
    logs_.await(lane_);
    const uint64_t moves = logs_.moves();
    const bool has_moved = std::exchange(moves_, moves) != moves;
    return std::exchange(has_new_, false) || has_moved;
  }

 private:
  SharedLogs& logs_;
  const uint16_t lane_;
  uint64_t moves_ = 0;
  bool has_new_ = false;
};

}  // namespace dyno
