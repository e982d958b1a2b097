// SPDX-License-Identifier: Apache-2.0
//
// A client's command that runs inline on this node, as the leader of its keys or under a read
// lease, from its routing to its end (src/routing/requests/held_replies.h).
#pragma once

#include <optional>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/execution/key_locks.h"
#include "ring/consensus/proposals/held_publications.h"
#include "ring/consensus/raft/read_lease.h"
#include "ring/core/outbox.h"
#include "ring/core/request.h"

namespace dyno {

struct LedCommand final : ReadPermit {
  [[nodiscard]] std::optional<int64_t> horizon_ms(int64_t now_ms) const override {
    if (!lease->covers(tokens, monotonic_us())) return std::nullopt;
    return lease->horizon_ms(now_ms);
  }
  // For a run of the lane. Null if that needs none.
  [[nodiscard]] const ReadPermit* permit_for(const Outbox::Run& run) {
    lease = run.lease;
    if (lease == nullptr) return nullptr;
    tokens.clear();
    for (const RequestKey& key : run.keys) tokens.push_back(key.token);
    return this;
  }
  [[nodiscard]] CommitWait* commit_wait_if_on() { return is_on ? &commit_wait : nullptr; }

  bool is_on = false;  // The rest is for the client's present command.
  bool only_reads = false;
  bool is_speculative = false;  // It is the last of the client's SpeculativeReads.
  Level level = Level::kDcQuorum;
  std::vector<Token> tokens;  // None: it may use any key.
  CommitWait commit_wait;
  SharedReadLease lease;  // Of a read at a follower, which has this as its Session::read_permit.
  HeldPublications* messages = nullptr;
};

}  // namespace dyno
