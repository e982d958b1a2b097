// SPDX-License-Identifier: Apache-2.0
//
// Whether a node knows every acknowledged quorum write of its data center to its keys, without
// asking other nodes: it does as long as the other replicas have promised to run none (leases: Gray
// and Cheriton 1989). One per node, shared by its lanes and its steward.
//
// The usual origin of a slot, the preferred rack's owner, runs all quorum writes of the slot, and
// so knows them, while no other node stands in for it. Therefore
//
//   lease     Every replica in the data center answers each heartbeat of the node with a lease: for
//             kPromisedUs from then, it runs no quorum write in place of the node. The node counts
//             kHeldUs from when it sent the heartbeat, by its own clock. So the lease ends there
//             first, whatever the clocks show and however long the messages take, provided that the
//             two clocks run at nearly the same speed
//   standing  A node that is to run such a write for another grants it no more leases, and waits
//   in        until the last one has ended; then it compares (quorum_runner.h). It grants none for
//             another kPassedOverUs, so that the next write need not wait; if one had to wait again
//             soon, for kPassedOverMaxUs. Transactions and scripts on keys with different origins
//             stand in all the time
//   settled   The node holds a lease from every replica, and every write up to `disturbed` has
//             arrived, here and at those replicas (View::known). No write that was made while a
//             lease was missing has a stamp above `disturbed`: the node's clock at that time, plus
//             the largest lead of a clock that is still accepted
//
// A node that lacks a lease compares before it writes, too. Reservations (reservations.h) keep two
// such nodes apart. A node that was stopped finds its leases expired. A new process does not know
// what its predecessor promised: it stands in for no node in its first kPromisedUs.
//
// Origins shift when ranges move. So in the phases JOINT and SWITCH, involved nodes hold no leases.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/contains.h"
#include "ring/coordinator/reservations.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

// Any thread may call any method, except those marked as the steward's.
class Leases {
 public:
  static constexpr int64_t kPromisedUs = 500 * kMicrosPerMs;
  static constexpr int64_t kHeldUs = 450 * kMicrosPerMs;
  static constexpr int64_t kPassedOverUs = 1000 * kMicrosPerMs;
  static constexpr int64_t kPassedOverMaxUs = 64 * kPassedOverUs;

  Leases(const Topology& topology, NodeIndex self, int64_t began_us);

  // The steward's: another epoch is installed.
  void follow(Now now, const Topology& topology, NodeIndex self);

  // Whether that node is in this data center and holds some of the same keys.
  [[nodiscard]] bool is_near(NodeIndex node) const { return peers_[node].is_near.load(); }
  // The steward's: it also owns some of those that this node owns, and so could stand in for it.
  [[nodiscard]] bool is_partner(NodeIndex node) const { return contains(partners_, node); }

  // The steward's: a node asks for a lease. False: it gets none.
  [[nodiscard]] bool grant(Now now, NodeIndex node);
  // The steward's: that node runs no writes and said so, so no write need wait for its lease.
  void release(NodeIndex node) { peers_[node].promised_us.store(0); }
  // The steward's: that node answered the heartbeat of `sent_us` with a lease. `clock` is local.
  void hold(Now now, NodeIndex node, int64_t sent_us, Stamp clock);
  // The steward's: this node runs no writes from now on, and is about to report that.
  void drop(Now now);

  // A write begins to stand in for that node. Returns when it may run; a past time means at once.
  [[nodiscard]] int64_t stand_in(NodeIndex node);
  void end_standing_in(NodeIndex node) { peers_[node].standing_in.fetch_sub(1); }

  // `known`: View::known.
  [[nodiscard]] bool is_settled(Now now, Stamp known) const {
    return now.mono_us < held_us_.load() && known >= disturbed_.load();
  }
  [[nodiscard]] Stamp disturbed() const { return disturbed_.load(); }

  // Who writes while no node is settled.
  [[nodiscard]] Reservations& reservations() { return reservations_; }

 private:
  struct Peer {
    std::atomic<bool> is_near{false};
    std::atomic<int64_t> promised_us{0};   // Until then this node does not stand in for the peer.
    std::atomic<int> standing_in{0};       // How many writes do.
    std::atomic<bool> passed_over{false};  // Since the steward last looked.
    // The steward's, as are the next.
    int64_t passed_over_us = -kPassedOverMaxUs;
    int64_t pause_us = kPassedOverUs;  // It gets no lease for so long after it was passed over.
    int64_t held_us = 0;               // Until then it does not stand in for this node.
  };

  void find_partners(const Topology& topology, NodeIndex self);

  Reservations reservations_;
  std::vector<Peer> peers_;          // By node.
  std::atomic<int64_t> held_us_{0};  // The smallest of all partners.
  std::atomic<Stamp> disturbed_{0};
  int64_t dropped_us_ = 0;           // The steward's: leases for earlier heartbeats are void.
  std::vector<NodeIndex> partners_;  // The steward's, too.
  bool is_suspended_ = false;
};

}  // namespace dyno
