// SPDX-License-Identifier: Apache-2.0
//
// Which acknowledged writes may be left only at a node that is away. Part of the steward.
//
// A stale node drops its data because its peers have all of it (completeness.h). They may not: the
// first of three racks is away while the others write, then the second goes away and the third
// loses its data. The first returns, fills the third, and both give up the second, which has the
// only copy of those writes. So:
//
// 1. A node that began empty has a *gap* towards each replica of its data center: from where the
//    other replicas are complete, until it is filled. Once it misses a node they may give that up
//    (absence.h), and count as complete without its data. So their later reports do not count.
// 2. It reports and stores its gaps. A node that has given up the replica takes the gap over, since
//    the first one may be away or empty again when the replica returns. So does one that is being
//    filled, and has not pulled from the replica: its donors may have given that up.
// 3. A pull from the replica closes the gap.
// 4. A stale node keeps what was written since a gap towards it began. Of that, what the others
//    have removed and forgotten returns. If its data is complete beyond the end of the gap, it has
//    been back since, and the report is outdated.
// 5. That does not hold if it has left again before the others could pull from it. So it stores
//    that a report applies, until each replica of its data center is without one, or given up.
// 6. A node may go on without replicas that have a quorum of their data center: it has given them
//    up, or they were taken off its list (former_replicas.h). It has a gap towards each, from where
//    it had their writes, and without an end, since they may go on, too.
// 7. A node that had holes (completeness.h) has such a gap towards each replica, in any data
//    center, that has not filled it: from where the others were complete.
// 8. A node stays stale when the peer that made it so is gone, and may drop again after a restart.
//    So it stores from where it has to keep its data, until it is filled and no peer reports a gap.
//    Only the process that has reported a gap can take it back, as when the report was an old one.
// 9. A gap of rule 1, or one of rule 6 towards another data center, has only writes of data centers
//    towards which its node has gaps: the others have their own. So rule 4 holds only for keys that
//    were written there.
// 10. A gap of rule 1 has nothing that a log has committed, if the node's members are sound again
//    before it misses a replica: no election can have done without that one. Rule 4 then holds only
//    for keys with writes that have gone past the logs. The same goes if its groups have leaders
//    when it misses the replica, for as long as those stay: they have all that is committed.
// 11. Peers of another data center that are complete, and have neither a gap towards their own nor
//    one of rule 7, have what was written there. If they have all keys of the stale node, rule 4
//    does not hold for those writes, unless a third data center reports that it lacks them.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/lineage_store.h"
#include "ring/core/topology.h"

namespace dyno {

class Gaps {
 public:
  Gaps(const Topology& topology, NodeIndex self);

  // The node starts with data, which is not complete if its fill was interrupted, and with what
  // to_store() returned for it. Not called if it starts empty.
  void begin(bool is_complete, const GapList& stored);
  // Another epoch is installed.
  void follow();
  // The node has dropped its data, and counts as one that began empty.
  void begin_anew();
  // Rule 1: what a peer reports of its data; this node misses another; it is filled.
  void heard_complete(NodeIndex from, Stamp complete);
  void misses_node() { has_missed_ = true; }
  void filled(Stamp clock);
  // Rule 10. `terms` is the sum of those of the leaders of its groups; 0 if one has none.
  void misses_replica(uint64_t terms = 0);
  void logs_are_sound();
  // Rules 2 and 3. `said` replaces the peer's earlier reports. takes_over() is asked of replicas.
  void heard(NodeIndex from, const GapList& said, const std::function<bool(NodeIndex)>& takes_over);
  // From the peer's own heartbeat, whose horizon may make this node stale although no answer comes.
  void called(NodeIndex from, const GapList& said);
  void pulled(NodeIndex node);
  // What it has reported no longer counts.
  void given_up(NodeIndex node);
  // A new process has its place.
  void peer_seen(NodeIndex node);
  // Rule 6. Only the first `known` counts, until the next pull. `is_narrow`: rule 9 holds.
  void parted(NodeIndex node, Stamp known, bool is_narrow = false);
  // Rule 7.
  void left_holes(NodeIndex node, Stamp from);
  // Rule 5: the node is about to publish more than `known`.
  void serves(Stamp known);

  // Rule 8.
  void note_stale(Stamp known) { stale_at_ = std::min(stale_at_.value_or(known), known); }

  // Rule 4: up to where a node whose data is complete up to `known` drops it, instead of `limit`.
  // `donors` serve, and are complete up to the limit.
  [[nodiscard]] DropLimits droppable(Stamp limit, Stamp known,
                                     std::span<const NodeIndex> donors = {}) const;
  [[nodiscard]] bool has_gap_towards(NodeIndex node) const {
    return open_.contains(node) || fresh_.contains(node);
  }
  // For heartbeats. Where the gap alone does not tell what rules 9 and 10 leave of it, a *remark*
  // follows: an entry for no node, which earlier releases ignore.
  [[nodiscard]] GapList list() const;
  // The same, and towards this node an empty gap for rule 5, and one with only `from` for rule 8.
  // Remarks on this node have the other limits of that rule.
  [[nodiscard]] GapList to_store() const;
  [[nodiscard]] std::string describe() const;

 private:
  static constexpr Stamp kNothing = UINT64_MAX;

  struct Open {
    Gap gap;
    bool is_narrow = false;    // Rule 9.
    bool is_unlogged = false;  // Rule 10.
  };
  using Opens = std::map<NodeIndex, Open>;  // By the node that is away.
  struct Report {
    Gap gap;
    DropLimits limits;
  };

  [[nodiscard]] static Open read(const Gap& gap, const GapList& list);
  static void add(const Open& open, Opens* gaps);
  [[nodiscard]] DropLimits limits_of(const Open& open, const GapList& said) const;
  [[nodiscard]] bool has_gap_beside(const GapList& said, NodeIndex node) const;
  [[nodiscard]] decltype(Parting::known) whole_racks(std::span<const NodeIndex> donors) const;
  // Rule 8, with the reports that have not been taken back.
  [[nodiscard]] DropLimits kept() const {
    return stale_at_ ? droppable(kNothing, *stale_at_) : kept_;
  }
  void restore_kept(const GapList& stored);
  void settle_fresh(bool are_unlogged);
  [[nodiscard]] bool is_replica(NodeIndex node) const;
  [[nodiscard]] bool applies(const Gap& reported, Stamp known) const {
    return is_needed_ || known <= reported.until;
  }
  // Those of rule 1 that have no end yet.
  [[nodiscard]] Opens unfilled() const;

  const Topology& topology_;
  const NodeIndex self_;
  // For rule 1, until the node is filled.
  std::set<NodeIndex> unpulled_;
  std::map<NodeIndex, Stamp> completes_;
  bool has_missed_ = false;

  // For rule 10: this process has opened them, and has missed no replica since.
  Opens fresh_;
  bool has_missed_replica_ = false;
  uint64_t led_in_ = 0;  // It has missed one, but only while these terms have lasted.

  Opens open_;
  std::map<NodeIndex, Report> reported_;  // Towards this node, by the peer that has it.
  // For rule 5.
  std::set<NodeIndex> unheard_;
  bool is_needed_ = false;
  // For rule 8.
  DropLimits kept_{.limit = kNothing};
  std::optional<Stamp> stale_at_;  // Up to where its data was complete; until it is filled.
  std::set<NodeIndex> whole_;      // The peers of rule 11.
};

}  // namespace dyno
