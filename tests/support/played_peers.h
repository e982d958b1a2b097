// SPDX-License-Identifier: Apache-2.0
//
// The membership of node 0 in a ring of one node per rack, whose peers the test plays.
#pragma once

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "ring/membership/membership.h"

namespace dyno {

struct PlayedPeers {
  struct Peer {
    NodeState state = NodeState::kNormal;
    int64_t offset_ms = 0;  // Its wall clock minus that of node 0.
  };

  // `dcs`: the data center of each node.
  explicit PlayedPeers(const std::vector<std::string>& dcs = {"a", "a", "a"})
      : topology(ring_of(dcs)) {}

  static Topology ring_of(const std::vector<std::string>& dcs) {
    std::vector<NodeSpec> specs;
    for (const std::string& dc : dcs) {
      const auto port = static_cast<uint16_t>(specs.size() + 1);
      specs.push_back({dc, "r" + std::to_string(port), {0}, "h", port});
    }
    Topology made;
    REQUIRE(Topology::make(specs, &made).empty());
    return made;
  }

  // The peers in `up` answer every heartbeat meanwhile.
  void pass(int64_t ms) {
    for (int64_t spent = 0; spent < ms; spent += 100) {
      now.mono_us += 100 * kMicrosPerMs;
      now.unix_ms += 100;
      for (const auto& [node, peer] : up) {
        members.detector.link_up(now, node);
        Heartbeat answer = members.detector.heartbeat(now, node);
        answer.state = static_cast<uint8_t>(peer.state);
        answer.unix_ms += peer.offset_ms;
        members.detector.handle_answer(now, node, answer);
        members.absence.heard(now, node);
      }
      members.detector.handle_timeout(now);
      members.look_at_absent(now, /*is_crowded=*/false);
    }
  }
  // All peers fall silent, and an operator gives them up.
  void forget_all() {
    up.clear();
    pass(1000);
    for (NodeIndex node : topology.node(0).sharers) members.absence.forget(node);
    pass(AbsenceOptions{}.ordered_us / kMicrosPerMs);
  }
  [[nodiscard]] Stamp clock(int64_t lead_ms = 0) const {
    return first_stamp_of(now.unix_ms + lead_ms);
  }

  const Topology topology;
  Now now{1'000'000, kStampEpochMs + 1'000'000};
  std::map<NodeIndex, Peer> up;
  Membership members{topology, 0, {1, 0}, {}};
};

}  // namespace dyno
