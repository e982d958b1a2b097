// SPDX-License-Identifier: Apache-2.0
//
// The steps of a change as edits of the document, who must agree to each, and when a phase may end.
// See docs/internals/membership.md.
//
//   STABLE > PREPARE > COPY > JOINT > SWITCH > STABLE
//   aborted: PREPARE or COPY > STABLE          JOINT > COPY > STABLE
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/topology.h"

namespace dyno {

using IsUp = std::function<bool(NodeIndex)>;

// REQUIRES: the phase is STABLE, and `target` has ranges.
void begin_change(const Layout& target, RingDocument* document);
// REQUIRES: the phase is not STABLE.
void end_phase(RingDocument* document);
[[nodiscard]] bool may_abort(const RingDocument& document);
// Leaves the roles as they are. REQUIRES: may_abort().
void abort_change(RingDocument* document);
// Members that are to have no ranges, and have none, become kLeft or kDeparted.
void release_members(RingDocument* document);

// The members that must all accept `wanted` as the successor of `present`: its voters, but for
// those that `wanted` removes. An abort also does without future holders that are down.
[[nodiscard]] std::vector<NodeIndex> electorate(const RingDocument& present,
                                                const RingDocument& wanted, const IsUp& is_up);

// A node that keeps the phase from ending, and why.
struct Holdup {
  ChangeSummary::Wait wait = ChangeSummary::Wait::kNone;
  NodeIndex node = 0;
};
// The barrier: each involved node has done its work, and has all writes that any of them made until
// it had. `reports` are of this epoch; a node without one counts as down.
[[nodiscard]] Holdup holdup_of(const Topology& topology, const std::vector<NodeIndex>& voters,
                               const std::map<NodeIndex, Progress>& reports);

}  // namespace dyno
