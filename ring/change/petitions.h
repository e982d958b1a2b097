// SPDX-License-Identifier: Apache-2.0
//
// The edits that operators and joining nodes have asked of this node. Whether an edit is allowed,
// and whether it has been made, follows from the document. So this node judges for itself, and
// repeats the edit to the leader until the document shows it.
#pragma once

#include <cstdint>
#include <vector>

#include "ring/change/change_leader.h"
#include "ring/change/member_watch.h"

namespace dyno {

class Petitions {
 public:
  static constexpr int64_t kPatienceUs = 10'000 * kMicrosPerMs;

  Petitions(const Topology& topology, NodeIndex self, const MemberWatch& members,
            ChangeLeader& leader, Outbox& outbox)
      : topology_(topology), self_(self), members_(members), leader_(leader), outbox_(outbox) {}

  // Ends with the note EditEnded.
  void submit(Now now, uint64_t ticket, MemberEdit edit);
  // Called with each heartbeat.
  void look(Now now);
  // Leaves the settings to the caller.
  [[nodiscard]] JoinAnswer answer(const Join& join);

 private:
  struct Pending {
    uint64_t ticket = 0;
    MemberEdit edit;
    uint32_t switched = 0;  // RingDocument::switched when it was submitted.
    int64_t ends_us = 0;
  };
  struct Verdict {
    bool is_made = false;
    EditRefusal refusal = {};
  };

  // Passes the edit on, unless it is made or refused.
  [[nodiscard]] Verdict pursue(const MemberEdit& edit);

  const Topology& topology_;
  const NodeIndex self_;
  const MemberWatch& members_;
  ChangeLeader& leader_;
  Outbox& outbox_;
  std::vector<Pending> pending_;
};

}  // namespace dyno
