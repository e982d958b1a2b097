// SPDX-License-Identifier: Apache-2.0
//
// Asks other members for their LogStatus, which says how far they have applied the log, and whether
// they are caught up. KeyCatchUp and DirtyKeys choose by it whom to copy keys from. The poll
// repeats its question, less often the longer a round lasts, and keeps the latest answers.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <utility>

#include "protocol/log_messages.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/core/machine.h"

namespace dyno {

class StatusPoll {
 public:
  // `draw` tells its rounds from those of other polls and processes.
  StatusPoll(const LogLinks& links, uint64_t draw) : links_(links), round_(draw) {}

  // Only answers to later questions count from now on. The second is for after a failure.
  void begin_round();
  void begin_round_soon(Now now);
  // True if it is time to ask, or to look again at something else.
  [[nodiscard]] bool take_turn(Now now);
  void ask(const Group& group) const;
  // Returns whether it belongs to this round.
  bool handle(NodeIndex from, GroupId group, const LogStatus& status);

  // Null if the node has not answered, or has no link any more.
  [[nodiscard]] const LogStatus* of(NodeIndex node, GroupId group) const;
  [[nodiscard]] int64_t next_timeout() const { return due_us_; }

 private:
  const LogLinks& links_;
  uint64_t round_;
  int64_t began_us_ = kNever;
  int64_t due_us_ = 0;
  std::map<std::pair<NodeIndex, GroupId>, LogStatus> statuses_;
};

}  // namespace dyno
