// SPDX-License-Identifier: Apache-2.0
//
// What an operator or a joining node may do to the document. An edit only sets roles, and so can be
// made in any phase; the leader then moves the ranges (change_leader.h). Making it twice is the
// same as making it once.
#pragma once

#include <string>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/change/phases.h"
#include "ring/core/document.h"

namespace dyno {

// What the node that judges an edit knows of the members.
struct MemberFacts {
  std::vector<bool> is_up;
  std::vector<MemoryUse> memory;
  // For messages, and to recognize a node that replaces another: where they were reached last.
  std::vector<PeerAddress> addresses;

  // A new member has got the number.
  void admit(NodeIndex node, const PeerAddress& address);
};

struct EditRefusal {
  std::string reason;     // Empty: it is not refused.
  bool may_pass = false;  // By itself, so that asking again makes sense.

  explicit operator bool() const { return !reason.empty(); }
};

// Leaves the document in any state if the edit is refused. With MemberEdit::is_forced, an edit may
// lose the last copy of keys, exceed a node's memory, or remove half of the nodes or more.
[[nodiscard]] EditRefusal apply_edit(const MemberEdit& edit, MemberFacts facts,
                                     RingDocument* document);
// Makes a spare of a node that was to get ranges, and cancels what may have counted on it: that
// nodes leave its rack and, if that rack is new, that any rack is added or dropped.
// REQUIRES: may_abort(), if the running change gives it ranges.
void drop_joiner(NodeIndex joiner, RingDocument* document);
// The member that the applicant is, or replaces: the one of its name or, if its name is its
// address, the one at that address. kNoNode: none.
[[nodiscard]] NodeIndex member_for(const Applicant& applicant, const MemberFacts& facts,
                                   const RingDocument& document);

}  // namespace dyno
