// SPDX-License-Identifier: Apache-2.0
//
// The slow commands of all nodes as one list. A command that the ring has forwarded is reported
// twice: with its client by the node that received it, and without by the node that ran it. No
// request carries a mark for this, so the two are paired by their times and words. Requests
// that have only waited for it in its pipeline are left out.
#pragma once

#include <map>
#include <vector>

#include "protocol/figure_messages.h"
#include "ring/core/node_index.h"

namespace dyno {

struct SlowRow {
  Diagnosis::SlowCommand command;  // Without a client if no node, or several, may have sent it.
  NodeIndex node = kNoNode;        // It has taken the time.
  NodeIndex through = kNoNode;     // The client's node, if that is another.
};

// The rows point into the same bytes as the diagnoses.
[[nodiscard]] std::vector<SlowRow> slow_rows(const std::map<NodeIndex, Diagnosis>& diagnoses);

}  // namespace dyno
