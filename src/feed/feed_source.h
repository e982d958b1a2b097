// SPDX-License-Identifier: Apache-2.0
//
// This node's part in one feed, with a thread of its own. It scans the keys, and closes a *round*
// whenever the feed asks for one. A round has all batches so far, and is handed out only when
// nothing in it can be undone any more, and the node has been their source until then. Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "src/feed/feed_plan.h"
#include "src/feed/write_tap.h"
#include "src/os/gentle_pace.h"

namespace dyno {

class FeedSource {
 public:
  // Waits until the node has what was acknowledged outside of the logs. Returns why it has not.
  using CatchUp = std::function<std::string(const std::function<bool()>& goes_on)>;
  struct Parts {
    Executor& executor;
    WriteTap& tap;
    RingNode* ring;  // Null on a single node.
    const CatchUp& catch_up;
  };
  struct Answer {
    FeedState state = FeedState::kNotYet;
    std::string bytes = {};
    std::string error = {};
  };

  FeedSource(Parts parts, FeedPlan::Source share, FeedOptions options);
  ~FeedSource();

  // Rounds count from 1. Asking for one drops the one before. It never waits for the ring.
  [[nodiscard]] Answer next(uint64_t round, uint64_t offset);
  void close();
  // Its thread has ended, and nobody is going to ask why.
  [[nodiscard]] bool is_over() const;

 private:
  void run();
  // These return why the feed ends.
  [[nodiscard]] std::string begin();
  [[nodiscard]] std::string serve();
  [[nodiscard]] std::string close_round();
  [[nodiscard]] std::string await_decisions(const Capture::Output& output);
  // As Capture::scan().
  [[nodiscard]] bool scan();
  [[nodiscard]] bool goes_on() const;
  // False if the feed ends first, or it takes too long.
  [[nodiscard]] bool await(const std::function<bool()>& is_so) const;
  [[nodiscard]] bool holds_keys() const;

  const Parts parts_;
  const FeedPlan::Source share_;
  const std::shared_ptr<Capture> capture_;
  SharedLeaderStates leader_states_;  // For the thread, as is the next.
  std::optional<GentlePace> pace_;
  std::atomic<bool> is_closed_{false};
  std::atomic<bool> has_ended_{false};
  std::atomic<int64_t> asked_us_;
  std::atomic<uint64_t> wanted_{0};

  std::mutex mutex_;  // Guards what follows, but for the thread.
  std::condition_variable wake_;
  uint64_t round_ = 0;
  Capture::Output output_;
  std::string error_;
  std::thread thread_;
};

}  // namespace dyno
