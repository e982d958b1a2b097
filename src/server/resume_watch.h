// SPDX-License-Identifier: Apache-2.0
//
// Opens the fence (resume_fence.h) of a node of a ring that was paused. The others close their
// links to a node that they remove, and accept none of its writes. So clients go on once a link has
// outlasted the pause, or when there has been time to dial and nobody answers.
#pragma once

#include <atomic>
#include <functional>
#include <thread>

#include "src/clients/resume_fence.h"

namespace dyno {

class RingNode;

class ResumeWatch {
 public:
  // Starts a thread, which calls `resume_clients`.
  ResumeWatch(ResumeFence& fence, const RingNode& ring, std::function<void()> resume_clients);
  ~ResumeWatch();

 private:
  void run();
  [[nodiscard]] bool is_member(int looks) const;

  ResumeFence& fence_;
  const RingNode& ring_;
  const std::function<void()> resume_clients_;
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

}  // namespace dyno
