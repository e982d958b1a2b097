// SPDX-License-Identifier: Apache-2.0
//
// Lets a write survive the leader that it was forwarded to. It goes with a RequestId, which binds
// it to one term, and under which the log has its reply (ring/consensus/log/reply_table.h). If the
// leader does not answer, the write is *in doubt*, and goes to the leader of a later term. That one
// returns the reply from its log, or runs the write, which no earlier term can commit any more.
//
// The reply of a pop that has waited is logged by the command that serves it (EntryWriter). A
// pop has a request ID at its own node too, since its reply can be recalled after it has got
// UNKNOWN.
#pragma once

#include <optional>

#include "ring/coordinator/operation.h"
#include "ring/coordinator/pop_replies.h"
#include "ring/coordinator/replica_selector.h"

namespace dyno {

class WriteRetries {
 public:
  // A write looks for a later term so long after it was sent, and then so often.
  static constexpr int64_t kLookAfterUs = 300 * kMicrosPerMs;
  static constexpr int64_t kLookUs = 20 * kMicrosPerMs;
  static constexpr int64_t kLookOfPopUs = 100 * kMicrosPerMs;  // Thousands may wait.

  enum class Way : uint8_t { kGo, kWait, kGiveUp };

  WriteRetries(uint16_t lane, const ReplicaSelector& replicas) : lane_(lane), replicas_(replicas) {}

  // A client's request is about to go to `node`, which may be this one.
  [[nodiscard]] Way issue(Now now, Operation& op, NodeIndex node) const;
  // If the node that it waits for is no longer the leader, it is in doubt, and has to be routed.
  [[nodiscard]] bool abandon(Now now, Operation& op) const;

  // At the leader. Nothing: it is to run.
  [[nodiscard]] std::optional<NextStep> deduplicate(Operation& op) const;
  // At the leader, for Request::is_recall. The reply is the pop's own, kWithdrawnError if it has
  // taken nothing and never will, or kUnknownOutcomeError. It is refused if it is too soon to tell.
  NextStep recall(Operation& op, const PopReplies& pops) const;
  // It has run, and has its reply and its commit wait.
  static void note_reply(const Operation& op, bool may_log_long_reply);

 private:
  // The place of the one group that the write can change, or Groups::kNone.
  [[nodiscard]] size_t group_of(const Operation& op) const;

  const uint16_t lane_;
  const ReplicaSelector& replicas_;
};

}  // namespace dyno
