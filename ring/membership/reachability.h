// SPDX-License-Identifier: Apache-2.0
//
// How many nodes of the data center cannot reach this one, although they reach one of its replicas.
// A leader that some cannot reach hands over to a member that more can. Part of the steward.
//
//     A --- x ---> B      A's heartbeats to C say that B does not answer.
//      \          /       C repeats that in its answers to B.
//       '--> C <-'
//
// A node that is dead, or cut off from all, says nothing, and so counts against nobody.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "protocol/reach_messages.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/membership/failure_detector.h"

namespace dyno {

class Reachability {
 public:
  // After a full cut the links return one by one, which is no partial cut. So a peer is told
  // nothing until it has answered for so long.
  static constexpr int64_t kSteadyUs = 500 * kMicrosPerMs;
  // A node counts as cut off for so long after a replica has said so.
  static constexpr int64_t kCutOffUs = 500 * kMicrosPerMs;

  Reachability(const Topology& topology, NodeIndex self, const FailureDetector& detector);

  // Another epoch is installed.
  void follow() { peers_.resize(topology_.nodes().size()); }
  // After each look of the detector.
  void look(Now now);

  // A heartbeat to the peer would say something else than the last.
  [[nodiscard]] bool has_news_for(NodeIndex node) const;
  // For the heartbeat that is being sent, and from one that has come.
  [[nodiscard]] NodeList tell_unreached(NodeIndex to);
  void heard_unreached(Now now, NodeIndex from, NodeList unreached);
  // Likewise for answers.
  [[nodiscard]] NodeList cut_off_from(NodeIndex node) const;
  void heard_cut_off(Now now, const NodeList& cut_off);

  // The nodes that cannot reach this one.
  [[nodiscard]] size_t cut_off_count() const;

 private:
  struct Peer {
    int64_t answers_since_us = kNever;
    NodeList told;       // In the last heartbeat to it,
    NodeList unreached;  // and from it.
    int64_t unreached_until_us = 0;
    int64_t cut_off_until_us = 0;
  };

  [[nodiscard]] NodeList unreached_replicas_of(NodeIndex node) const;

  const Topology& topology_;
  const NodeIndex self_;
  const FailureDetector& detector_;
  std::vector<Peer> peers_;  // By node.
  int64_t looked_us_ = 0;
  int64_t excused_until_us_ = 0;  // What the others say until then is of a pause of this node.
};

}  // namespace dyno
