// SPDX-License-Identifier: Apache-2.0
//
// The steward's parts for repair, without a steward, over a store that records what it is told.
#pragma once

#include <algorithm>
#include <vector>

#include "ring/repair/repair_scheduler.h"
#include "tests/support/played_peers.h"
#include "tests/support/small_ring.h"

namespace dyno {

struct RecordingStore : RegisterStore {
  RecordingStore() : RegisterStore(1) {}

  Stamp keep_known(Stamp known, Stamp) override { return std::min(known, synced); }
  void keep_lineage(const Lineage& kept) override { lineage = kept; }
  bool drop_until(const DropLimits& limits, const SlotSet&) override {
    CHECK(lineage.was_stale);
    drops.push_back(limits);
    return drops.size() >= 2;
  }

  Stamp synced = Completeness::kAll;
  Lineage lineage;
  std::vector<DropLimits> drops;  // A drop takes two calls.
};

struct RepairParts : PlayedPeers {
  using PlayedPeers::PlayedPeers;

  // The peer serves, and answers a heartbeat. False: the answer is ignored.
  bool report(NodeIndex node, Stamp complete, Stamp horizon, Stamp sound = Completeness::kAll) {
    up[node] = {};
    pass(100);
    FullHeartbeat answer;
    answer.head.complete = complete;
    answer.head.sound = sound;
    answer.head.horizon = horizon;
    members.reports.heard(node, clock(), complete, complete);
    const bool is_taken = data.heard(now, node, answer, clock());
    data.rate_donor(node);
    return is_taken;
  }
  // The node starts with data that is complete up to 100, and its peers' horizon is 500.
  void return_stale() {
    claims.begin(100, 50, {});
    for (NodeIndex node : topology.node(0).sharers) REQUIRE(report(node, 1000, 500));
  }

  RecordingStore store;
  Outbox outbox;
  DataStatus data{topology, 0, {}, 0, members};
  DataClaims claims{topology, 0, 2, store, store, members, data};
  StaleDataPurge purge{topology, 0, store, store, members, data, claims};
  RepairScheduler repairs{topology, 0, {}, store, outbox, members, data, purge};
};

}  // namespace dyno
