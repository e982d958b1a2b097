// SPDX-License-Identifier: Apache-2.0
//
// Applies the limits of ACL users (src/clients/user_load.h) to a thread's clients: pauses those
// whose user is beyond a rate, and resumes them when it is time.
#pragma once

#include <cstdint>

#include "engine/execution/command.h"
#include "src/network/loop/run_queue.h"

namespace dyno {

class UserThrottle {
 public:
  // Paused clients also ask again this often, in case their limits have changed.
  static constexpr int64_t kLookUs = 100'000;

  UserThrottle(const CommandTable& commands, RunQueue& queue)
      : commands_(commands), queue_(queue) {}

  enum class Outcome : uint8_t { kRuns, kPaused, kTooManyConnections };
  // For the next request of a client whose share is not free.
  [[nodiscard]] Outcome admit(Client& client, Args args, int64_t now_us);

  [[nodiscard]] bool has_paused() const { return next_ready_us_ != INT64_MAX; }
  // Returns the milliseconds until it has to be called again. REQUIRES: has_paused().
  [[nodiscard]] int64_t resume_due(int64_t now_us);

 private:
  const CommandTable& commands_;
  RunQueue& queue_;
  int64_t next_ready_us_ = INT64_MAX;
  int64_t looked_us_ = 0;
};

}  // namespace dyno
