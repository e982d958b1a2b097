// SPDX-License-Identifier: Apache-2.0
//
// What the parts of a group's log stand on, at node 0 of three members. The test plays the others,
// which are up and linked as it begins.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/raft/log_links.h"
#include "ring/core/machine.h"
#include "tests/support/changing_ring.h"
#include "tests/support/sent_messages.h"

namespace dyno {

inline SharedEntry append_entry(RaftLog& log, uint64_t term, std::string frames = "",
                                bool is_own = false) {
  log.append(std::make_shared<const LogEntry>(LogEntry{.term = term,
                                                       .index = log.last() + 1,
                                                       .stamp = 1,
                                                       .frames = std::move(frames),
                                                       .is_own = is_own}));
  return log.at(log.last());
}

// One for each term.
inline void append_entries(RaftLog& log, const std::vector<uint64_t>& terms) {
  for (const uint64_t term : terms) append_entry(log, term);
}

struct LogParts : SentMessages {
  void pass(int64_t us) {
    now.mono_us += us;
    now.unix_ms += us / kMicrosPerMs;
  }

  Now now{1'000'000, 1'800'000'000'000};
  Topology topology = ChangingRing({{0}, {0}, {0}}).topology();
  const Group group = Groups(topology).all().front();
  Outbox outbox;
  LogLinks links{topology,
                 0,
                 outbox,
                 {{.is_up = true, .rank = 1},
                  {.is_linked = true, .is_up = true, .rank = 2},
                  {.is_linked = true, .is_up = true, .rank = 3}}};
  RaftLog log;
};

}  // namespace dyno
