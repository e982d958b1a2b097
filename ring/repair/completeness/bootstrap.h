// SPDX-License-Identifier: Apache-2.0
//
// Decides whether this node has the data that it needs before it serves. Part of the steward.
//
// A process starts with an empty memory. Its donors are the peers that share its keys and were
// serving when they were first heard from. Before it serves, it pulls from every donor that is up,
// or only from those of its own data center if they have all its keys. It needs all of them: a
// write that a quorum has acknowledged may survive at only one of them. A donor that falls silent
// may just be slow: the node waits for kPatienceUs, or for kLongPatienceUs unless other donors have
// filled all its keys, since it would otherwise serve without the data. It does not wait for an
// unreachable donor, unless that shows on a link of its own that it serves: it would count this
// node for its quorums, and send requests here.
//
// A write that the former process acknowledged may still be on its way to the donors, and its
// origin counts that acknowledgement until it learns of the restart. So no pull
// begins before every peer has been heard from, or kGraceUs have passed, which outlasts a request.
// In a ring of up to three racks no read can miss such a write, and pulls begin at once.
//
// Only a donor fills a node, and only by a pull during all of which it has served. Other pulls, as
// for the frontier, may be from a peer that is itself being filled. A donor that restarts before
// it has filled the node is no donor until it serves again.
//
// A node is *short* once it knows of complete data that it lacks: a peer was complete when the node
// was not, or the node has dropped its own. Until complete donors have filled all its keys, every
// complete peer that serves is a donor, whenever it has begun to: the first ones may be gone.
//
// A node that is empty or short also waits for a peer that has data for it but is no donor yet, as
// long as some of its keys have no other: for kLongPatienceUs if that peer does not serve, since it
// may wait for this node in turn; without end if it serves but is not trusted (completeness.h).
//
// Nodes that start together with data, *fellows*, pull from each other, although none serves: any
// of them may have been away before all were stopped, and nothing tells which. The whole ring may
// be waiting, so this takes kFellowsUs at most. A fellow does not stand in for a donor.
//
// A node that has dropped its data, before a restart too, has acknowledged writes that it lacks.
// While a peer is away, only complete donors fill it: with peers that are empty or have dropped
// too, it would form a quorum of nothing. An operator ends that by forgetting the peer.
//
// When a ring starts for the first time, no node serves. So a node whose peers are all away, or
// filling their memory too, begins to serve, at the latest kGraceUs after it started. If a donor
// appears later, the node had only been cut off: it stops serving and pulls. What it wrote in the
// meantime may exist nowhere else, so it is a donor to others all the same, but a partial one: they
// go on as if they had none.
//
// A peer that is reading its disk takes connections, but does not answer. A node waits for it
// unless it has a donor, or fellows for all its keys; for kReadingUs at most, since the peer may
// hang instead.
//
// In a ring of one rack there is nothing to pull, but the node's tokens may be wrong. So it waits
// in the same way until a serving node accepts it, or all nodes do. A spare waits for all
// the nodes to which it may have to forward.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ring/core/machine.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/repair/completeness/supply.h"

namespace dyno {

class Bootstrap {
 public:
  static constexpr int64_t kGraceUs = 3000 * kMicrosPerMs;
  static constexpr int64_t kPatienceUs = 5000 * kMicrosPerMs;
  static constexpr int64_t kLongPatienceUs = 30'000 * kMicrosPerMs;
  // Less than an empty node waits for them.
  static constexpr int64_t kFellowsUs = 20'000 * kMicrosPerMs;
  static constexpr int64_t kReadingUs = 600'000 * kMicrosPerMs;

  Bootstrap(const Topology& topology, NodeIndex self);

  // Another epoch is installed. If the node has missed the copying of a range, it is filled anew.
  void follow(Now now, const Topology& before);

  // The node starts with data from disk, which is not complete if its fill was interrupted.
  void begin_with_data(bool is_complete) {
    began_empty_ = false;
    began_complete_ = is_complete;
  }
  // A link to the peer is up. `has_data`: it has started with data, and does not serve yet.
  void greeted(NodeIndex node, bool has_data);
  // What the peer reports about itself, and what Completeness makes of it.
  struct Report {
    NodeState state = NodeState::kDown;  // kDown: it is silent.
    bool is_complete = false;            // Up to any stamp.
    bool is_trusted = false;             // This node may pull from it.
    bool can_fill = false;               // It has all that this node has dropped.
    bool is_stale = false;               // By this node's horizon.
    bool is_forgotten = false;           // An operator has given it up, or it was never started.
  };
  void heard(NodeIndex node, Report report);
  // The peer could not be reached.
  void unreachable(NodeIndex node);
  // A complete peer that serves has sent a heartbeat, whether or not this node reaches it.
  void called(Now now, NodeIndex node);
  void pulled(NodeIndex node, Supply supply);
  // The node has dropped its data: it stops serving until it is filled again, however long no donor
  // is up. Every serving peer is then a donor; after a while, those that cannot fill it suffice.
  // If only some of its keys have a donor, it waits for kLongPatienceUs.
  void begin_anew(Now now);
  // An earlier process has dropped the data, and was not filled again.
  void note_dropped() { has_dropped_ = is_short_ = true; }
  // It has kept its complete data after all: the peers that serve now are its donors.
  void resume();

  // The node has lost writes that it had acknowledged, and any one peer may be alone in having
  // them. It serves only when it has pulled from all of its data center, or from all if it has
  // none there, however long they are away. If it has lost everything, one of them must serve.
  void await_all() { awaits_all_ = true; }
  // It has lost only some keys, and tells no peer that it is stale: so it waits for no such peer.
  void note_holes() { has_holes_ = true; }

  // No peer that is up accepts this node: it counts as not started yet.
  void postpone(Now now) { started_us_ = now.mono_us; }
  // A peer that has the data does not accept this node: it counts as not started yet, unless a
  // donor accepts it. Peers that were filling their memory at first may have become donors.
  void keep_out(Now now);
  // The nodes of the ring read a disk when they start.
  void expect_readers() { expects_readers_ = true; }
  [[nodiscard]] bool awaits_readers() const { return expects_readers_ && !filled_; }
  // The peer has taken a connection a while ago, and has not answered.
  void note_mute(Now now, NodeIndex node);

  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;
  [[nodiscard]] bool is_filled() const { return filled_; }
  [[nodiscard]] bool is_short() const { return is_short_; }
  // The node began to serve without a donor, and has stopped because there is one.
  [[nodiscard]] bool is_refilling() const { return alone_ && !filled_; }
  // Once true, it stays so.
  [[nodiscard]] bool may_pull() const { return may_pull_; }
  // The peer is of another data center, and a donor of this one may yet bring the same.
  [[nodiscard]] bool defers(NodeIndex node) const;
  [[nodiscard]] bool has_pulled(NodeIndex node) const {
    const Peer& peer = peers_.at(node);
    return peer.pulled && !peer.is_owing();
  }
  // The peers that are still to be pulled from.
  [[nodiscard]] std::vector<NodeIndex> wanted() const;
  // For operators: the peers whose absence or state keeps this node from being filled.
  [[nodiscard]] std::vector<NodeIndex> awaited() const;
  [[nodiscard]] std::string describe() const;

 private:
  // Of what this node needs.
  enum class Share : uint8_t { kNone, kPartial, kComplete };
  struct Peer {
    bool near = false;  // Of this data center.

    // Whether it is there.
    bool there = false;
    bool unreachable = false;
    bool is_forgotten = false;
    int64_t silent_us = -1;      // Since when it is away; -1: it is up.
    int64_t calls_until_us = 0;  // So long it counts as serving, after called().

    // What it has said.
    bool has_data = false;  // As in greeted().
    bool is_loading = false;
    bool is_trusted = false;
    bool can_fill = true;

    // What it is to this node.
    bool settled = false;  // Its initial state is known.
    bool donor = false;
    bool is_excused = false;     // See note_holes().
    bool has_restarted = false;  // It was a donor, has not filled this node, and is loading.
    bool expected = false;       // It is to be a donor, but cannot yet.
    int64_t expected_us = -1;    // Since when; -1: not known yet.
    bool is_fellow = false;      // It started together with this node, and both have data.

    // What it has given.
    bool pulled = false;
    Share given = Share::kNone;    // The best pull from it as a donor.
    Share owed = Share::kPartial;  // kComplete while it can make up for what a short node lacks.

    [[nodiscard]] bool may_return() const { return !there && !is_forgotten; }
    [[nodiscard]] bool can_give() const { return !is_loading && is_trusted; }
    [[nodiscard]] bool is_distrusted() const { return !is_loading && !is_trusted; }
    [[nodiscard]] bool is_owing() const { return donor && given < owed; }
    // Whether it is a donor does not depend on what it was when it was first heard from.
    [[nodiscard]] bool is_undecided() const { return !settled || expected || has_restarted; }
  };
  // Decides from what the peer has just said whether it is a donor, a fellow, or expected.
  void cast(Peer& peer, bool is_complete);
  [[nodiscard]] bool is_to_pull(const Peer& peer) const {
    // A peer that does not serve may be waiting for the data of this node.
    const bool cannot_wait = (awaits_fellows_ && peer.is_fellow) || (awaits_all_ && has_most()) ||
                             (peer.there && is_stranded());
    return peer.is_owing() || (cannot_wait && !peer.pulled && peer.is_trusted);
  }
  [[nodiscard]] bool has_most() const { return began_complete_ || has_holes_; }
  // Donors that have given so much have all keys of this node.
  [[nodiscard]] bool is_covered(Share least) const;
  [[nodiscard]] bool lacks(Now now) const;
  [[nodiscard]] bool expects_donor(Now now) const;
  [[nodiscard]] bool has_pulled_all() const;
  // The node has dropped its data, and no peer serves or may return.
  [[nodiscard]] bool is_stranded() const;
  [[nodiscard]] bool may_begin_again(Now now) const;

  const Topology& topology_;
  const NodeIndex self_;
  std::map<NodeIndex, Peer> peers_;  // Those that share keys.
  std::set<NodeIndex> unheard_;      // If none does: the nodes that are still waited for.
  bool may_pull_;
  bool filled_ = false;
  bool began_empty_ = true;
  bool began_complete_ = false;
  bool has_holes_ = false;
  bool is_short_ = false;
  bool awaits_all_ = false;
  bool has_dropped_ = false;  // At anew_us_, or before the process started.
  int64_t anew_us_ = 0;
  bool awaits_fellows_ = true;
  bool alone_ = false;  // Began to serve without a donor.
  int64_t started_us_ = -1;
  bool expects_readers_ = false;
  int64_t mute_since_us_ = kNever;
};

}  // namespace dyno
