// SPDX-License-Identifier: Apache-2.0
//
// Decides what to propose next, if this node is the leader (member_watch.h): the edits that others
// have asked for, or else the next step towards the layout that the roles call for. All that it
// goes by is in the document or is asked anew, so any node can take over at any time.
//
// It aborts a change by itself when tombstones crowd a node's memory, since they stay while ranges
// are copied, and when a node that joins has been down for a while.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "ring/change/agreement.h"
#include "ring/change/member_watch.h"

namespace dyno {

struct ChangeOptions {
  // Nodes that are started together join in one change.
  int64_t gather_us = 1000 * kMicrosPerMs;
  int64_t joiner_patience_us = 60'000 * kMicrosPerMs;
  // A node that has left is down for so long before it is no member any more.
  int64_t left_patience_us = 10'000 * kMicrosPerMs;
};

class ChangeLeader {
 public:
  static constexpr int64_t kPollUs = 100 * kMicrosPerMs;

  ChangeLeader(const Topology& topology, NodeIndex self, uint64_t draw,
               const ChangeOptions& options, const MemberWatch& members, const Progress& own,
               EpochProposer& proposer, Outbox& outbox);

  // Another epoch is installed.
  void follow();
  // Called with each heartbeat.
  void look(Now now);
  void handle(const Petition& petition);
  void handle(NodeIndex from, const Progress& progress);
  // From the leader's poll.
  void handle(const ChangeSummary& summary);

  // Of the present epoch, as far as this node knows.
  [[nodiscard]] const ChangeSummary& summary() const { return summary_; }

 private:
  [[nodiscard]] bool is_down_for(Now now, NodeIndex node, int64_t for_us) const;
  [[nodiscard]] RingDocument successor() const { return topology_.document().successor(draw_); }
  // These return whether they have changed the document.
  [[nodiscard]] bool apply_petitions(RingDocument* wanted);
  [[nodiscard]] bool drop_absent(Now now, RingDocument* wanted) const;
  [[nodiscard]] bool begin(Now now, RingDocument* wanted);
  void poll(Now now);
  void propose(Now now, RingDocument wanted, bool ends_phase);

  const Topology& topology_;
  const NodeIndex self_;
  const uint64_t draw_;
  const ChangeOptions options_;
  const MemberWatch& members_;
  const Progress& own_;
  EpochProposer& proposer_;
  Outbox& outbox_;
  std::vector<MemberEdit> petitions_;
  std::map<NodeIndex, int64_t> down_since_us_;
  // Of this epoch.
  int64_t since_us_ = kNever;
  std::optional<Layout> target_;  // Empty if it is the present one.
  std::map<NodeIndex, Progress> reports_;
  int64_t next_poll_us_ = 0;
  ChangeSummary summary_;
};

}  // namespace dyno
