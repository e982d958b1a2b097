// SPDX-License-Identifier: Apache-2.0
//
// All that the console knows of the nodes, this one included. A node without a ring has the
// number 0.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "src/admin/event_log.h"
#include "src/admin/history.h"

namespace dyno {

struct RingRecord {
  // The latest message of a kind from a node.
  struct Heard {
    int64_t at_us = 0;  // See monotonic_us().
    std::string body;   // Valid.
  };

  History history;
  EventLog events;
  std::map<NodeIndex, Heard> reports;  // Of NodeReport, without history and events.
  std::map<NodeIndex, Heard> diagnoses;
  int64_t fresh_us = 0;  // What was heard longer ago is overdue, while the console is open.
};

}  // namespace dyno
