// SPDX-License-Identifier: Apache-2.0
//
// Keeps a node that returns with old data from bringing deleted keys back. Part of the steward.
//
// A deletion leaves a tombstone, and a replica that has missed it gets the tombstone later. But
// tombstones are purged once the *horizon* (frontier.h) has passed them. For example, node A stops
// on Monday, and the others give it up. On Tuesday a key is deleted, and its tombstone is purged.
// When A returns on Wednesday, it still has the key, and repair would copy that to all replicas.
//
// To notice this, nodes tell each other their horizons, and three timestamps about their data:
//
//   complete   Up to here the data has every write, or the later write that has replaced it.
//   sound      Up to here the data has nothing that was deleted or replaced elsewhere. Data that
//              began empty has nothing old, so this is kAll.
//   born       The data began from nothing then. That is when the node started empty, or earlier if
//              it has pulled data that was born earlier.
//
// A node is *stale* if its data is not sound up to a peer's horizon. In the example, A is sound up
// to Monday, and the horizon is on Tuesday. The peer has all live data up to its horizon. So the
// stale node drops its own data up to there, and is *filled* again: it copies the data of its
// peers. It keeps its later writes, which may exist nowhere else.
//
// A node *publishes* a timestamp when it tells its peers that it has all writes up to there.
// Horizons wait for that, unless the node is *given up* after a long absence.
//
// The rules below, and those of gaps.h, make sure that no data is lost when a node drops its own.
// The first five are the usual case. The others cover rarer ones, and the code cites them by
// number.
//
// 1. A node publishes no more than its disk would tell it after a restart. So the horizon never
//    passes a node that returns with the data it had, unless it was given up (absence.h). A node is
//    stale only if it returns with less, or too late.
// 2. On disk, the horizon is never ahead of the stamp up to which the data is complete.
// 3. A node pulls nothing from a peer that is not known to be sound up to the largest horizon heard
//    of, and treats that peer as one that fills its memory. A node that itself has all writes up to
//    there leaves out the horizons of nodes that share no keys with the peer (rule 7).
// 4. A node is no sounder than the serving peers that it trusts.
// 5. A node is as complete as the peers it was filled from were when it began to pull. It reports
//    their horizon: they may all have restarted, and forgotten it, when a node with old data
//    returns. After it dropped data, it is filled from peers that are complete up to there.
// 6. A node that was given up may have the only copy of what it wrote outside the logs. If there is
//    any, then of the keys with such writes it drops no more than what all nodes are known to have
//    had. What the others have removed of those keys since returns: without a tombstone, nothing
//    tells a removal after such a write from one before it. What a log has committed, the others
//    have, or else they report a gap (gaps.h). So all other keys are dropped up to the horizon.
// 7. What a node reports holds for its own keys only, which matters where racks have different
//    tokens. Its horizon does not wait for nodes that share no keys with it, and so must not reach
//    them under rule 5. And a node is only as complete as the least complete part of its keys.
// 8. A stale node stops serving at once, but keeps its data until it reaches peers that have all
//    that it drops: they may fail first. It waits only so long for peers that have less, but
//    without end while some are away, and all others are stale too, or would not make it stale.
// 9. Even then it keeps the slots of which it has the best copy. Where racks have different tokens,
//    the peer that makes it stale may own none of these.
// 10. A process publishes nothing while it is filled, or until it has heard of every peer, which
//    may take hours. Meanwhile no horizon passes the time at which it joined, unless it is given
//    up. Rule 6 then holds for what was written since it began to serve.
// 11. Peers that all began empty while a node was away have never had its data, whatever they have
//    published since. Their data was born later than its own, and after what it knows; they replace
//    nothing of it. What they wrote over and then removed in the meantime returns with the node.
// 12. A birth tells since when data has no gap. A node that drops its data is born again. One that
//    keeps it under rule 11 lacks what was written between its end and the birth of its peers, and
//    a third node may return with that. So it counts as born just before them, no earlier.
// 13. A node that was stopped runs requests before a heartbeat tells it that it is stale. So peers
//    that do not trust it name their horizon in each comparison, and count for no quorum of a node
//    that is not sound up to there.
// 14. What a fill has given a node under rule 5 goes to its disk, although it publishes nothing
//    yet. Otherwise a restart would drop good data, and then trust a node with old data.
// 15. From when it begins to drop until it is filled, a node is not complete, also after a restart:
//    peers with older data would drop theirs for what is left. That is stored before any erasure.
//    Like a node that began empty, it has gaps (gaps.h).
// 16. A peer that was given up calls itself sound until it hears a later horizon, and a node that
//    has yet to publish has none to tell. So the peer also reports which would make it stale. The
//    node does not trust it when it knows of such a one, and is stale itself if it learns of one
//    too late. By rule 7, this holds only for peers that all horizons of other peers wait for.
// 17. Data that was salvaged has *holes*: keys of any age may be missing. Until the node is filled
//    it reports neither that it is complete nor its horizon, or a peer would drop the last copy of
//    such a key. It still distrusts peers by that horizon, and so stays as sound as it was.
// 18. The peers that made a node stale may lose their data before it has dropped its own. When all
//    peers have spoken, or an operator has given them up, it goes by the horizons that are left, as
//    after a restart. Silence is not enough: a peer that returned would get old data.
#pragma once

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/slot_set.h"
#include "ring/core/topology.h"
#include "ring/repair/completeness/supply.h"

namespace dyno {

class Completeness {
 public:
  static constexpr Stamp kAll = std::numeric_limits<Stamp>::max();

  // `born`: the clock when the process starts.
  Completeness(const Topology& topology, NodeIndex self, Stamp born = 0);

  // Another epoch is installed.
  void follow();

  // The node starts with data that is complete up to this stamp. Not called if it starts empty.
  void begin(Stamp complete, Stamp born = 0);
  // Rule 15: the node begins to drop its data, or its predecessor has.
  void disclaim() { complete_ = 0; }
  // Rule 17.
  void note_holes() { has_holes_ = true; }
  [[nodiscard]] bool has_holes() const { return has_holes_; }
  // The node is filled. Returns up to where its donors had what it has lost.
  [[nodiscard]] Stamp close_holes();
  // Rule 10. From this stamp on, the node may get data from peers, and may run writes. Only the
  // first call counts; after dropped(), joins() counts again.
  void joins(Stamp clock);
  void serves(Stamp clock) { serves_since_ = std::min(serves_since_, std::max<Stamp>(clock, 1)); }
  // The node knows all writes up to this stamp, and would after a restart.
  void published(Stamp stamp);
  // Rule 6: such a write has begun before this stamp.
  void note_unlogged(Stamp clock);
  // This node's horizon, and the stamp up to which all nodes that it waits for have every write.
  void set_horizon(Stamp horizon, Stamp known_by_all);
  // What a peer reports. peer_seen(): a new process has its place, and has not reported yet.
  struct Said {
    bool serves = false;
    Stamp complete = 0;
    Stamp sound = 0;
    Stamp horizon = 0;
    Horizons sources = {};  // Of `horizon`; none: it is the peer's own.
    Stamp born = 0;
    Stamp sound_until = kAll;
  };
  void heard(NodeIndex node, Said said);
  // Only the horizon and its sources, from a heartbeat of the peer.
  void heard_horizon(NodeIndex node, Stamp horizon, const Horizons& sources = {});
  void peer_seen(NodeIndex node);
  // This node was filled from the peer, which had `supply` throughout the pull.
  void filled_from(NodeIndex node, Supply supply);
  // This node has pulled all that the peer has, to be filled or later.
  void pulled(NodeIndex node, Supply supply);

  [[nodiscard]] Stamp complete() const { return complete_; }
  // The same without what it has pulled since it last published.
  [[nodiscard]] Stamp known() const { return known_; }
  // Rule 14: up to where the data is complete and sound, and a horizon that is no later.
  [[nodiscard]] std::pair<Stamp, Stamp> inheritance() const;
  [[nodiscard]] Stamp born() const { return born_; }
  // As the peer has last reported it.
  [[nodiscard]] Stamp born_of(NodeIndex node) const;
  // The peer has reported that its data began before this node's.
  [[nodiscard]] bool is_born_before(NodeIndex node) const {
    return born_of(node) != 0 && born_of(node) < born_;
  }
  // The horizons that concern the peer: this node's own first, then larger ones of rule 5.
  [[nodiscard]] Horizons horizons_for(NodeIndex peer) const;
  [[nodiscard]] static Stamp largest(const Horizons& horizons) {
    return std::ranges::max(horizons.nodes, {}, &NodeHorizon::horizon).horizon;
  }
  // What this node reports: kAll as long as no known horizon has passed what it published.
  [[nodiscard]] Stamp sound() const { return takes_part() ? kAll : sound_; }
  // Rules 13, 10 and 16: a later horizon would make this node stale.
  [[nodiscard]] Stamp sound_until() const {
    return std::min(sound_, std::max(fresh_until(), known_));
  }
  // Rule 3. Always true for nodes that share no keys, since nothing is pulled from them.
  [[nodiscard]] bool trusts(NodeIndex node) const;
  // It is not trusted, and not just because it has yet to speak.
  [[nodiscard]] bool is_stale(NodeIndex node) const { return !trusts(node) && has_spoken(node); }
  // The present process of the peer has reported something; a horizon that makes this node stale.
  [[nodiscard]] bool has_spoken(NodeIndex node) const { return peers_.at(node).has_spoken; }
  [[nodiscard]] bool makes_stale(NodeIndex node) const {
    return peers_.at(node).said.horizon > sound_;
  }
  // Rule 18: no node reports the latest horizon any more; this one stops heeding it.
  [[nodiscard]] bool is_horizon_lost() const { return reported_horizon() < horizon_; }
  void lower_horizon() { horizon_ = reported_horizon(); }
  // Rule 5.
  [[nodiscard]] bool can_fill(NodeIndex node) const;
  // If the node is stale, the stamp up to which its data must be dropped; otherwise 0.
  [[nodiscard]] Stamp stale_until() const;
  // Rules 6 and 10: this node alone may have later writes that have gone past the logs.
  [[nodiscard]] Stamp unlogged_after() const;
  // Rule 8: those of the peers that are complete up to the stamp; they have all keys of this node.
  [[nodiscard]] std::vector<NodeIndex> donors(std::vector<NodeIndex> nodes, Stamp limit) const;
  [[nodiscard]] bool can_replace(std::vector<NodeIndex> nodes, Stamp limit) const {
    return topology_.is_covered(self_, donors(std::move(nodes), limit));
  }
  // Rules 9 and 11: the slots with keys of which no other owner has a better copy.
  [[nodiscard]] SlotSet best_slots() const;
  // Rule 12: called before dropped().
  void begin_again(Stamp clock, bool keeps_old_data);
  void dropped(Stamp limit);
  [[nodiscard]] std::string describe() const;

 private:
  struct Peer {
    bool has_spoken = false;
    Said said;
  };

  // The peer's data began later than this node's, and after `end`.
  [[nodiscard]] bool is_born_after(const Peer& peer, Stamp end) const;
  [[nodiscard]] bool lacks_own_data(const Peer& peer) const {
    return is_born_after(peer, own_end());
  }
  // Up to where the node's own data is complete. What it has just pulled does not close a gap.
  [[nodiscard]] Stamp own_end() const {
    return has_old_data_ ? known_ : std::max(complete_, known_);
  }
  [[nodiscard]] Stamp reported_horizon() const;
  [[nodiscard]] bool has_best_copy(Token token) const;
  // Rules 10 and 16: what the node has pulled has nothing that was made void up to here.
  [[nodiscard]] Stamp fresh_until() const { return std::min(joined_, borrowed_); }
  void borrow_from(NodeIndex node);
  void admit_gap(Stamp from);
  void limit_sound(Stamp sound);
  void raise_horizon(NodeIndex reporter, Stamp horizon);
  // The largest of a node which shares keys with the peer.
  [[nodiscard]] Stamp horizon_concerning(NodeIndex peer) const;
  [[nodiscard]] bool takes_part() const { return published_ != 0 && published_ >= horizon_; }

  const Topology& topology_;
  const NodeIndex self_;
  std::map<NodeIndex, Peer> peers_;       // Those that share keys.
  std::map<NodeIndex, Said> strangers_;   // What the others have said, in case they begin to.
  std::map<NodeIndex, Stamp> donors_;     // How complete each was when it filled this node.
  std::map<NodeIndex, Stamp> inherited_;  // The horizons of rule 5, by the node that reached them.
  std::map<NodeIndex, Stamp> births_;     // Of the data that was pulled, by peer.
  std::map<NodeIndex, Stamp> reported_;   // The largest horizon of each node, this one included.
  std::set<NodeIndex> awaited_by_all_;    // Peers that share keys with all others.
  Stamp born_;
  Stamp complete_ = 0;
  Stamp sound_ = kAll;
  Stamp known_ = 0;  // What this process or an earlier one has published with this data.
  Stamp published_ = 0;
  Stamp horizon_ = 0;  // The largest of this node and its peers.
  Stamp own_horizon_ = 0;
  Stamp known_by_all_ = 0;
  Stamp unlogged_until_ = 0;
  Stamp dropped_ = 0;
  Stamp joined_ = kAll;
  Stamp borrowed_ = kAll;
  Stamp serves_since_ = kAll;  // Later writes may exist only here.
  // The data is from the disk, and this process has published nothing yet. known_ does not tell:
  // the earlier process may have ended before it published.
  bool has_old_data_ = false;
  bool has_holes_ = false;
};

}  // namespace dyno
