// SPDX-License-Identifier: Apache-2.0
//
// The steward's bootstrap or repair as a task (ring_tasks.h). Background anti-entropy is none: it
// never ends. For the steward's thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "ring/steward.h"
#include "src/peers/members/ring_tasks.h"

namespace dyno {

class PullTasks {
 public:
  // Called regularly.
  [[nodiscard]] std::optional<RingTask> look(int64_t now_us, const Steward& steward,
                                             const Topology::Node& own);

 private:
  std::map<NodeIndex, uint64_t> slots_;  // The most that was left to pull from each, in this task.
  bool was_filled_ = false;
  TaskMeter meter_;
};

}  // namespace dyno
