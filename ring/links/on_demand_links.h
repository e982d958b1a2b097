// SPDX-License-Identifier: Apache-2.0
//
// Decides when a lane other than lane 0 has a link to a sparse peer (ring/core/mesh.h), and keeps
// what is to be sent until it has.
//
// Such a link is *dormant* while it is closed, but requests are routed as if it were up. The first
// message wakes it: the lane dials, and the messages wait for the welcome. If none comes, they were
// never sent, and their requests can go elsewhere. The lane then dials as for any link, until the
// peer is down, or the link has come up and fallen idle.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/machine.h"
#include "ring/core/mesh.h"
#include "ring/core/view.h"

namespace dyno {

class OnDemandLinks {
 public:
  // Enough for a second handshake, after one side has fetched the other's epoch.
  static constexpr int64_t kPatienceUs = 3000 * kMicrosPerMs;

  enum class Link : uint8_t { kNeverDialed, kClosed, kOpening, kUp };
  enum class Step : uint8_t {
    kNone,
    kRest,    // Close the link if it is up, and call rest().
    kGiveUp,  // Call give_up().
  };

  OnDemandLinks(const Topology& topology, NodeIndex self, uint16_t lane,
                const MeshOptions& options);

  // Another epoch is installed.
  void follow();
  [[nodiscard]] const Mesh& mesh() const { return mesh_; }
  // False: there is nothing to look at, as in a ring that has always been small.
  [[nodiscard]] bool is_active() const { return is_active_; }

  // Called ten times a second for each peer. `is_awaited`: a request waits for its answer.
  [[nodiscard]] Step look(Now now, NodeIndex node, Link link, const View::NodeView& seen,
                          bool is_awaited);
  void rest(NodeIndex node) { peers_[node].is_promised = true; }
  // Something is sent on the link.
  void note_use(NodeIndex node) { peers_[node].is_used = true; }
  // REQUIRES: is_promised().
  void keep(NodeIndex node, std::string_view messages) { peers_[node].waiting += messages; }
  // The link is up. Returns what has waited for it.
  [[nodiscard]] std::string take_waiting(NodeIndex node);
  void give_up(NodeIndex node) { (void)take_waiting(node); }

  // The link is not up, but counts as if it were.
  [[nodiscard]] bool is_promised(NodeIndex node) const { return peers_[node].is_promised; }
  // And there is no reason to dial it.
  [[nodiscard]] bool is_dormant(NodeIndex node) const {
    const Peer& peer = peers_[node];
    return peer.is_promised && peer.is_sparse && peer.waiting.empty();
  }

 private:
  struct Peer {
    bool is_sparse = false;
    bool is_promised = false;
    bool is_used = false;  // Since the last look.
    int64_t used_us = 0;
    int64_t waits_since_us = kNever;
    std::string waiting;
  };

  const Topology& topology_;
  const uint16_t lane_;
  const int64_t idle_us_;
  Mesh mesh_;
  bool is_active_ = false;
  std::vector<Peer> peers_;  // By node.
};

}  // namespace dyno
