// SPDX-License-Identifier: Apache-2.0
//
// Brings a member the keys that the log cannot bring, in place of Raft's InstallSnapshot.
//
// A member is *caught up* if its keys have all that was written up to the entry that it has
// applied. That says nothing about its lag: it may still have committed entries to apply. It is not
// caught up after it has skipped trimmed entries, undone a flush or restarted without its data, or
// in a new group. It then still stores entries and votes, but runs no commands until it has pulled
// the keys that differ. It takes the first of these sources that is available:
//
//   1. the former groups of its ranges: of each, a caught-up member that has applied the seal
//   2. a caught-up member of this group that has applied enough
//   3. only as the leader: all members that are up, if none is missing, or if they are a majority
//      that has lost nothing
//
// A source is asked for its status before and after the pull, since it may lose keys meanwhile.
// Keys that it cannot read are fetched from all replicas (ring/repair/restoration.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/log_messages.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/consensus/raft/status_poll.h"
#include "ring/core/machine.h"
#include "ring/core/slot_set.h"
#include "ring/repair/anti_entropy.h"

namespace dyno {

class KeyCatchUp {
 public:
  struct Facts {
    bool leads = false;
    bool may_pull = false;  // It has a leader's log, and does not wait for the node's fill.
    // This node's own status in the former groups.
    std::map<GroupId, LogStatus> former = {};
  };

  // `draw` tells this process from others.
  KeyCatchUp(const Group& group, const LogLinks& links, AntiEntropy& repair, uint64_t draw);

  [[nodiscard]] bool is_caught_up() const { return slots_.empty(); }
  [[nodiscard]] bool has_lost() const { return has_lost_; }
  // That, or its log has skipped entries whose writes it has yet to pull.
  [[nodiscard]] bool lacks_committed() const {
    return has_lost_ || (!is_caught_up() && needed_ != 0);
  }
  [[nodiscard]] uint64_t losses() const { return losses_; }
  // The slots may lack something of the entries up to `index`. Null: all of the group.
  void lack(const SlotSet* slots, uint64_t index, bool has_lost);
  // What was written before this group began is in these.
  void succeed(std::vector<Group> former);
  // The same, if an earlier process has pulled that.
  void remember_former(std::vector<Group> former) { former_ = std::move(former); }
  // The former groups have ended.
  void forget_former();

  // Returns whether it answers the latest question.
  bool handle_status(NodeIndex from, GroupId group, const LogStatus& status) {
    return poll_.handle(from, group, status);
  }
  // Goes on as far as it can.
  void advance(Now now, const Facts& facts);
  [[nodiscard]] int64_t next_timeout() const {
    return is_caught_up() ? kNever : poll_.next_timeout();
  }

 private:
  enum class Step : uint8_t { kAsking, kPulling, kChecking };
  struct Source {
    NodeIndex node = kNoNode;
    GroupId group = 0;
    uint64_t losses = 0;
    uint64_t ticket = 0;
  };
  using Sources = std::vector<Source>;

  void begin_round(Step step);
  void ask(Now now);
  // Each is false if there are none yet.
  [[nodiscard]] bool add_former(const Facts& facts, Sources* sources) const;
  [[nodiscard]] bool add_caught_up(Sources* sources) const;
  [[nodiscard]] bool add_all(Sources* sources) const;
  [[nodiscard]] std::optional<Sources> choose(const Facts& facts) const;
  void check();

  const Group& group_;
  const LogLinks& links_;
  AntiEntropy& repair_;
  SlotSet slots_;
  uint64_t needed_ = 0;  // A source must have applied this entry.
  bool has_lost_ = false;
  uint64_t losses_;
  std::vector<Group> former_;
  Step step_ = Step::kAsking;
  StatusPoll poll_;
  Sources sources_;
};

}  // namespace dyno
