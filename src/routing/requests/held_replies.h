// SPDX-License-Identifier: Apache-2.0
//
// The replies of commands that this node has run inline as a leader. Each is held until all that
// its command has written or seen is committed (ring/consensus/proposals/commit_wait.h); most reads
// need not wait. If that fails, or takes longer than ring.timeout, the client gets an error
// instead.
//
// A client's further commands run meanwhile. Those of one turn share a place, and their outcome.
// Network thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "ring/consensus/proposals/commit_wait_watch.h"
#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class HeldReplies {
 public:
  HeldReplies(const Lane& lane, const Config& config, ClientReplies& replies,
              InFlightRequests& in_flight)
      : config_(config),
        replies_(replies),
        in_flight_(in_flight),
        watch_(lane.logs(), lane.number()) {}

  // The client's LedCommand has ended. True if its reply has been taken out of the client's output.
  [[nodiscard]] bool hold(Client& client);
  // At the end of each turn.
  void release();
  [[nodiscard]] bool empty() const { return held_.empty(); }
  [[nodiscard]] int64_t next_deadline_us() const {
    return held_.empty() ? kNever : held_.front().deadline_us;
  }

 private:
  struct Held {
    uint64_t client = 0;
    ReplyPlace place;
    CommitWait commit_wait;
    Level level = Level::kDcQuorum;
    int64_t since_us = 0;
    int64_t deadline_us = 0;
    size_t pending = 0;  // PendingReplies::size() of the client, with this place.
    std::string bytes = {};
    std::string kinds = {};  // For each reply: kRead or kWrite.
  };
  static constexpr char kRead = 'r';
  static constexpr char kWrite = 'w';

  // The place that the client's next reply may share, or null.
  [[nodiscard]] Held* open_for(const Client& client);
  void settle(Held& held, CommitWait::Outcome outcome, int64_t now_us);

  const Config& config_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  CommitWaitWatch watch_;
  std::vector<Held> held_;  // The oldest first.
  bool is_last_open_ = false;
};

}  // namespace dyno
