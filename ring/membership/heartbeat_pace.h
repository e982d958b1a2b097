// SPDX-License-Identifier: Apache-2.0
//
// Decides which peers get few heartbeats, and which get one at once. Part of the steward.
//
// A sparse peer (ring/core/mesh.h) is asked only once a second, unless a request waits for it. It
// learns so from the heartbeats, and sends one with news as soon as anything changes by which
// requests are routed. Only answers are believed, so that makes this node ask.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/mesh.h"
#include "ring/core/view.h"

namespace dyno {

class HeartbeatPace {
 public:
  // Lanes say ten times a second whom they wait for.
  static constexpr int64_t kAwaitedUs = 250 * kMicrosPerMs;

  // What others must learn at once.
  struct Summary {
    NodeState state = NodeState::kDown;
    bool is_candidate = false;
    uint64_t read_level = 0;  // See SharedLevel::change() for both.
    uint64_t write_level = 0;

    friend bool operator==(const Summary&, const Summary&) = default;
  };

  HeartbeatPace(const Topology& topology, NodeIndex self, const MeshOptions& options);

  // Another epoch is installed.
  void follow();
  void set_time(Now now) { now_us_ = now.mono_us; }
  // Requests wait for these peers.
  void await(std::span<const NodeIndex> nodes);
  // From a heartbeat of the peer.
  void heard(NodeIndex node, const Pace& pace) { peers_[node].asks_seldom = pace.is_sparse; }
  void note_own(const Summary& summary);

  [[nodiscard]] bool is_sparse(NodeIndex node) const { return mesh_.is_sparse(node); }
  [[nodiscard]] bool is_slow(NodeIndex node) const {
    return is_sparse(node) && now_us_ >= peers_[node].awaited_until_us;
  }
  // For the heartbeat that is being sent.
  [[nodiscard]] Pace take_pace(NodeIndex node);
  [[nodiscard]] bool has_news() const { return has_news_; }
  // The peers that are owed a heartbeat now. One that has no link gets the news with the next.
  [[nodiscard]] std::vector<NodeIndex> take_uninformed();

 private:
  struct Peer {
    int64_t awaited_until_us = 0;
    bool asks_seldom = false;
    bool lacks_news = false;
  };

  const Topology& topology_;
  Mesh mesh_;
  std::vector<Peer> peers_;  // By node.
  Summary own_;
  bool has_news_ = false;
  int64_t now_us_ = 0;
};

}  // namespace dyno
