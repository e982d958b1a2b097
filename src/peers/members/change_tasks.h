// SPDX-License-Identifier: Apache-2.0
//
// A change of the ring's members as tasks that operators watch (ring_tasks.h). All nodes show the
// same change, as its leader reports it, and each its own part of the copying. For the
// steward's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/change/member_edit.h"
#include "src/peers/members/ring_tasks.h"

namespace dyno {

class ChangeTasks {
 public:
  struct Facts {
    ChangeSummary summary;
    std::vector<bool> is_up;  // By node.
    bool is_erasing = false;  // This node has keys that it no longer holds.
    CopyCounts copied;        // By this node.
  };

  // Appends the tasks that there are.
  void look(int64_t now_us, const Topology& topology, const Facts& facts,
            std::vector<RingTask>* tasks);

 private:
  void follow(const RingDocument& document);
  [[nodiscard]] RingTask running(int64_t now_us, const RingDocument& document, const Facts& facts);
  [[nodiscard]] RingTask waiting(const RingDocument& document, const Facts& facts) const;

  TaskMeter meter_;
  TaskMeter own_meter_;
  // Of this epoch.
  uint32_t epoch_ = 0;
  Layout target_;
  std::string moves_;  // Of the change that runs, or else of the next one.
};

}  // namespace dyno
