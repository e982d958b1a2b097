// SPDX-License-Identifier: Apache-2.0
//
// Determines up to which stamp tombstones may be dropped. Part of the steward.
//
//   watermark   of a lane of a peer: everything that it originated up to this stamp has arrived
//               here. Of a peer: the smallest of its lanes
//   published   what a node reports about itself: it knows all writes to its keys up to this stamp.
//               The smallest of the watermarks of all peers that share keys with it
//   horizon     the smallest published stamp of this node and its peers, as it was
//               StateAge::kept_us ago
//
// A tombstone may be dropped when the horizon has reached its stamp: every replica has then known
// it for longer than any state that was read before can still be on its way. So nothing can bring
// back what it removed. That rests on these rules:
//
// 1. State moves only by pull, and an answer older than 5 s by the asker's clock is dropped.
// 2. Marks are sent in the streams, behind the frames that they cover.
// 3. A node that lost its memory is a new incarnation, of which nothing is known: its watermark and
//    its published stamp count as 0 until it reports others.
// 4. When a new incarnation of a peer appears, some nodes may know writes of its predecessor that
//    others lack. The predecessor's watermark stays in the minimum until this node has pulled from
//    every other peer that shares keys. A pull counts only if that peer, too, had heard of the new
//    incarnation, and if this node already knew everything written before it heard of it itself.
// 5. A stream whose frames were dropped sends no marks until their slots are pulled.
// 6. A peer that is away stays in the minimum with its last watermark until it is given up
//    (absence.h) and, as in rule 4, everything that it sent to any node is pulled. When it returns,
//    it drops its old data (completeness.h).
// 7. A new incarnation may have writes of its predecessor on disk that were never sent. So what
//    this node publishes stays at the predecessor's watermark until it has pulled from the new one,
//    too. Otherwise a removal among those writes would be forgotten before anybody else knew it.
//    The same holds for all peers when this node has dropped its data: one that was cut off with it
//    may have sent it writes that no other has, and does not send them again. And it holds for a
//    peer that returns: it may have the writes of one that was cut off with it, and has died.
// 8. A peer that returns brings removals that the horizon has passed long ago, and may reach some
//    nodes much later than others. So nothing is dropped until the horizon has passed its return.
//    By then every node has heard that it is missed no longer, and waits for its writes.
//    A process does not know whom its predecessor gave up, so each peer that it meets first counts.
//    Nor does it know who had just returned, so it drops nothing by the horizon that it finds.
// 9. While a range is copied, the horizons of its old and new holders stand still. A new holder may
//    pull a write from one node and its removal only much later from another. And nodes that begin
//    to share keys have not waited for each other: neither may be behind the other's horizon.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

class Frontier {
 public:
  static constexpr int64_t kSampleUs = 100 * kMicrosPerMs;

  Frontier(const Topology& topology, NodeIndex self, StateAge age = {});

  // Another epoch is installed. Nothing is known of a new peer until peer_seen().
  void follow(const Topology& topology, NodeIndex self);
  // Rule 7, for a peer that has more to give than before.
  void await_pull(NodeIndex node) { peers_.at(node).await_own_pull(); }

  // The node starts with data that has this horizon.
  void begin(Stamp horizon);
  // A peer was heard from, as this incarnation and with this many lanes. `clock` is this node's.
  void peer_seen(NodeIndex node, uint32_t incarnation, uint16_t lanes, Stamp clock);
  // A mark counts only as far as any clock may be ahead of `clock`, so a false one does not last.
  // With `published` 0 the peer takes back what it has published (restoration.h).
  void mark(NodeIndex node, uint32_t incarnation, uint16_t lane, Stamp watermark, Stamp published,
            Stamp clock);
  // Everything that the peer knew when it was asked is pulled. `watermark` is what watermark()
  // returned when the pull began; `known` are the incarnations that the peer reported.
  void pulled(NodeIndex node, Stamp watermark, const std::vector<KnownNode>& known);
  // Rule 7: this node has dropped its old data.
  void dropped();
  // No peer's clock has passed this so far. Rules 4 and 8 then wait for no later stamp than they
  // can have drawn, however far this node's own clock was ahead.
  void peers_are_at(Stamp clock);
  // Rule 6. The peer counts again after remember(), or when a new incarnation appears.
  void give_up(NodeIndex node, Stamp clock);
  // Has no effect on a peer that counts.
  void remember(NodeIndex node, Stamp clock);

  // How many marks have claimed more than any clock may have reached.
  [[nodiscard]] uint64_t marks_ahead() const;
  [[nodiscard]] uint32_t incarnation_of(NodeIndex node) const;
  // The smallest watermark of all peers; `clock`, if there are none.
  [[nodiscard]] Stamp watermark(Stamp clock) const;
  // That of one peer that shares keys.
  [[nodiscard]] Stamp watermark_of(NodeIndex node) const { return peers_.at(node).watermark(); }
  // The smallest and the largest of them, or `clock`. That of a peer that does not count is 0.
  [[nodiscard]] std::pair<Stamp, Stamp> watermark_range(Stamp clock) const;
  // Up to where the writes of such a peer are here, even if it is given up.
  [[nodiscard]] Stamp arrived_from(NodeIndex node) const { return peers_.at(node).arrived(); }
  [[nodiscard]] Stamp published(Stamp clock) const;
  // The peers that published() does not wait for.
  [[nodiscard]] std::vector<NodeIndex> passed_over() const;
  // What published() would be without the other data centers.
  [[nodiscard]] Stamp known_near(Stamp clock) const;
  [[nodiscard]] Stamp horizon() const { return horizon_; }
  // Up to which stamp tombstones may be dropped at present: the horizon, or 0 under rule 8.
  [[nodiscard]] Stamp droppable() const { return horizon_ >= returned_ ? horizon_ : 0; }
  // All awaited peers know every write up to this stamp: the horizon before it has aged.
  [[nodiscard]] Stamp known_by_all() const { return known_by_all_; }
  // The peers from which a pull would now advance rule 4, each with the watermark that this node
  // must have, and has, when the pull begins.
  [[nodiscard]] std::map<NodeIndex, Stamp> wanted(Stamp clock) const;
  // The peers from which any pull would advance rule 7.
  [[nodiscard]] std::vector<NodeIndex> unpulled() const;

  // Samples the minimum, and ages the earlier samples. `own` is what this node publishes.
  // Without `has_majority`, known_by_all() stands still: those that were given up may return, and
  // give up this node in turn.
  void handle_timeout(Now now, Stamp clock, Stamp own, bool has_majority = true);
  [[nodiscard]] int64_t next_timeout() const { return next_sample_us_; }
  [[nodiscard]] std::string describe() const;

 private:
  struct Lane {
    Stamp watermark = 0;
    Stamp published = 0;
  };
  // What rule 4 waits for.
  struct Predecessor {
    Stamp reached = 0;
    Stamp since = 0;  // A pull counts only if everything up to this stamp was known.
    Stamp again = 0;  // After a pull in vain, the next one waits for that much.
    std::set<NodeIndex> unpulled;
  };
  struct Peer {
    uint32_t incarnation = 0;
    bool is_near = false;  // Of this data center.
    bool forgotten = false;
    uint64_t marks_ahead = 0;
    std::vector<Lane> lanes;
    std::optional<Predecessor> predecessor;
    std::optional<Stamp> unsent_after;  // Rule 7.

    [[nodiscard]] Stamp watermark() const;
    [[nodiscard]] Stamp published() const;
    void await_own_pull();  // Rule 7.
    // Everything that the peer and its predecessors originated up to this stamp has arrived here.
    [[nodiscard]] Stamp arrived() const;
    // The same, as far as it is waited for.
    [[nodiscard]] Stamp known() const;
  };

  void await_pulls(NodeIndex node, Peer& peer, Stamp clock);
  void pass_over(NodeIndex node);

  const StateAge age_;
  std::map<NodeIndex, Peer> peers_;  // Those that share keys.
  std::deque<std::pair<int64_t, Stamp>> samples_;
  bool stands_still_ = false;  // Rule 9.
  Stamp horizon_ = 0;
  Stamp returned_ = 0;  // Rule 8.
  Stamp known_by_all_ = 0;
  int64_t next_sample_us_ = 0;
};

}  // namespace dyno
