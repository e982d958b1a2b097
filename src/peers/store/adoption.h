// SPDX-License-Identifier: Apache-2.0
//
// A node without replicas and without a disk keeps no stamps. This gives them to its data when it
// is about to get replicas, on a thread of its own, while clients go on writing.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <thread>

#include "engine/replica/origin.h"
#include "engine/replica/replica.h"
#include "src/stats/log.h"

namespace dyno {

class Adoption {
 public:
  Adoption(Replica& replica, Origin& origin, const Log& log)
      : replica_(replica), origin_(origin), log_(log) {}
  ~Adoption() { stop(); }

  // Gives the executor its recorder, unless it has one.
  void begin();
  // Returns !is_pending(). REQUIRES: the commands that ran at begin() have ended.
  [[nodiscard]] bool advance();
  // Any thread.
  void stop();

  // Any thread. It has begun, and some data has no stamps yet.
  [[nodiscard]] bool is_pending() const { return is_pending_.load(); }

 private:
  void run();
  // Returns why a value of the slot cannot be read.
  [[nodiscard]] std::string adopt(SlotIndex slot);  // It is locked.

  Replica& replica_;
  Origin& origin_;
  const Log& log_;
  std::atomic<bool> is_pending_{false};
  std::atomic<bool> is_stopped_{false};
  std::mutex mutex_;
  std::thread thread_;  // Guarded by mutex_.
};

}  // namespace dyno
