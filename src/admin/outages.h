// SPDX-License-Identifier: Apache-2.0
//
// The times for which the console's charts lack a member of the ring. Its points say whether it is
// missing; its events say from when and until when, more exactly than a step of the history can.
#pragma once

#include <cstdint>
#include <vector>

#include "src/admin/event_log.h"
#include "src/admin/history.h"

namespace dyno {

struct Outage {
  int64_t from_ms = 0;
  int64_t to_ms = 0;
};

// Oldest first. The time before the node's first start, and after it has left, is none.
[[nodiscard]] std::vector<Outage> outages_of(NodeIndex node, const History& history,
                                             const EventLog& log, int64_t now_ms);

}  // namespace dyno
