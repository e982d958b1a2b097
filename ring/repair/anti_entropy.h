// SPDX-License-Identifier: Apache-2.0
//
// Brings this node's data in line with the other replicas by pulling what it lacks. The steward's.
//
// This class decides when to pull, and from whom: one pull per peer at a time (pull_round.h),
// within that peer's budget (pull_budget.h). State is sent only on request (pull_responder.h). What
// a pull that fails had to cover remains demanded.
//
// Background pulls are gentle and visit one peer after the other. The slots that they find busy
// (slot_comparer.h) are left to the streams for kBusyUs, or until any link is lost, and not at all
// while some stream reaches only the peer. While streams lag, all that is on its way differs at
// every look, and copying it would make them lag more. So background pulls wait then, for kBusyUs
// at most.
//
// Demanded pulls compare once: the slots that a stream skipped (SlotsDirty), or everything when a
// node fills its memory, when a peer has a new incarnation, or when an operator asks. A demanded
// pull that meets states that cannot be merged pulls the others, and is repeated: it never counts
// as complete.
//
// A node that starts with data pulls nothing while streams bring the writes that it has missed: it
// would compare and copy what is about to arrive.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/merge_store.h"
#include "ring/core/note.h"
#include "ring/core/outbox.h"
#include "ring/core/slot_set.h"
#include "ring/core/slot_store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/repair/completeness/supply.h"
#include "ring/repair/pull/anti_entropy_options.h"
#include "ring/repair/pull/pull_budget.h"
#include "ring/repair/pull/pull_responder.h"
#include "ring/repair/pull/pull_round.h"
#include "ring/repair/pull/slot_chunks.h"

namespace dyno {

class AntiEntropy {
 public:
  // For the writes that the node has missed.
  static constexpr int64_t kHintsUs = 30'000 * kMicrosPerMs;
  static constexpr int64_t kBusyUs = 600'000 * kMicrosPerMs;

  // A demanded pull of all shared slots has ended.
  struct Pulled {
    NodeIndex node = kNoNode;
    Stamp watermark = 0;           // The value of set_watermark() when it began.
    std::vector<KnownNode> known;  // Empty if the peer had nothing to give, and was not asked.
    Supply supply;
  };

  AntiEntropy(const Topology& topology, NodeIndex self, const AntiEntropyOptions& options,
              SlotStore& store, MergeStore& merges, Outbox& outbox);
  AntiEntropy(const AntiEntropy&) = delete;
  AntiEntropy& operator=(const AntiEntropy&) = delete;

  // Another epoch is installed. A new peer has no link until link_up().
  void follow(Now now, const Topology& before);
  void set_move_rate(int64_t bytes_per_second) {
    options_.move_bytes_per_second = bytes_per_second;
  }

  // Whether the node has started with data, and does not serve yet. Ends by itself after kHintsUs.
  void take_hints(bool takes) { takes_hints_ = takes; }
  [[nodiscard]] bool takes_hints() const { return takes_hints_; }
  // What heartbeats tell. No supply: the peer is silent, and its hints are not waited for.
  void heard(NodeIndex node, std::optional<Supply> supply, int64_t round_trip_us);
  // Called again and again while a stream to this node lags: background pulls wait.
  void put_off(Now now);
  // Called again and again while the peer gets writes that no stream brings to this node.
  void lacks_stream(NodeIndex node) { peers_.at(node).busy_until_us = 0; }
  void link_up(Now now, NodeIndex node);
  void link_down(NodeIndex node);
  // Whether anything may be pulled from the peer; initially true.
  void allow(NodeIndex node, bool allowed);
  [[nodiscard]] bool defers(NodeIndex node) const {
    return peers_.contains(node) && !peers_.at(node).allowed;
  }
  // The same for background pulls alone.
  void allow_background(NodeIndex node, bool allowed);
  // Pulls everything from the peer once it is up. demand_dirty(): only these slots.
  void demand(NodeIndex node);
  // The same, unless such a pull is under way that began when set_watermark() was at least `since`.
  void demand_since(NodeIndex node, Stamp since);
  void demand_dirty(const SlotsDirty& dirty);
  // For restoration.h: lists these slots even if their digests are equal, and pulls what differs.
  // Returns a ticket, which is not 0.
  [[nodiscard]] uint64_t fetch(NodeIndex node, const SlotSet& slots);
  // Likewise, but only those whose digests differ.
  [[nodiscard]] uint64_t demand_slots(NodeIndex node, const SlotSet& slots);
  // Fills the copy, ahead of all other pulls. It may be dropped at any time.
  void demand_copy(NodeIndex node, const std::shared_ptr<KeyCopy>& copy);
  [[nodiscard]] bool has_fetched(NodeIndex node, uint64_t ticket) const {
    const auto found = peers_.find(node);
    return found != peers_.end() && found->second.ended_ticket >= ticket;
  }
  // That pull, or a later one, has met keys that the peer cannot read, and the other replicas have
  // yet to be asked for them.
  [[nodiscard]] bool is_in_doubt(NodeIndex node, uint64_t ticket) const {
    return peers_.at(node).damaged_ticket >= ticket &&
           (damage_.is_fetching_doubted || !damage_.doubted.empty());
  }
  [[nodiscard]] bool shares_any(NodeIndex node, const SlotSet& slots) const {
    return !shared_chunks(topology_, self_, node, &slots).empty();
  }
  // The caller clears the slots.
  [[nodiscard]] PeerDamage& damage() { return damage_; }
  // The peer has a new incarnation: what was demanded of the old one can no longer be had from it.
  void peer_seen(NodeIndex node, uint32_t incarnation);
  void set_watermark(Stamp watermark) { watermark_ = watermark; }

  void handle_ranges(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer);
  void handle_digests(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer);
  void handle_list(Now now, NodeIndex from, uint64_t id, const ListAnswer& answer);
  // Returns kDone or kNotYet.
  [[nodiscard]] Handled handle_pull(Now now, NodeIndex from, uint64_t id, const PullAnswer& answer);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  // The pulls that ended since the last call.
  [[nodiscard]] std::vector<Pulled> take_pulled();
  [[nodiscard]] bool has_pulled() const { return !pulled_.empty(); }
  // No demanded pull waits or runs.
  [[nodiscard]] bool is_quiet() const;
  [[nodiscard]] const AntiEntropyCounts& counts() const { return counts_; }
  // The slots that running demanded pulls have yet to get through, added up over the peers.
  [[nodiscard]] uint64_t slots_left() const;
  // The demanded pulls that run or wait, one for each peer.
  struct Demand {
    NodeIndex node = kNoNode;
    uint64_t slots_left = 0;
    bool can_run = false;  // Otherwise the peer is away or not trusted, or hints come first.
  };
  [[nodiscard]] std::vector<Demand> demands() const;
  [[nodiscard]] std::string describe() const;

  [[nodiscard]] PullResponder& responder() { return responder_; }
  [[nodiscard]] const PullResponder& responder() const { return responder_; }

 private:
  // A pull in progress, and what its result is measured by.
  struct Running {
    PullRound round;
    Stamp watermark = 0;
    uint64_t ticket = 0;  // The last that was given out when it began.
    Supply supply;        // The least since it began.
  };
  struct Peer {
    explicit Peer(const PullBudget& initial) : budget(initial) {}

    PullBudget budget;
    bool linked = false;
    bool is_silent = false;
    Supply supply;  // When it last spoke.
    bool allowed = true;
    bool allows_background = true;
    uint32_t incarnation = 0;
    std::optional<Running> pull;
    PullDemand wanted;  // Of the next pull.
    uint64_t last_ticket = 0;
    uint64_t ended_ticket = 0;
    uint64_t damaged_ticket = 0;
    int64_t not_before_us = 0;
    // The slots that differed in the last background pull, if it was complete.
    std::vector<SlotIndex> busy;
    int64_t busy_until_us = 0;

    [[nodiscard]] bool can_be_asked() const { return linked && allowed; }
    [[nodiscard]] bool runs_background() const { return pull && pull->round.is_background(); }
    [[nodiscard]] bool runs_demanded() const { return pull && !pull->round.is_background(); }
  };

  void add_peers();
  // A background pull, if nothing is wanted of the peer.
  void start(Now now, NodeIndex node, Peer& peer);
  // Passes an event to the pull from that node, if there is one, and acts on its outcome.
  void drive(Now now, NodeIndex node, const auto& event);
  void abort(Now now, Peer& peer);
  void end(Now now, NodeIndex node, Peer& peer);
  void tell_clean(const SlotsDirty& dirty);
  [[nodiscard]] bool awaits_hints() const;
  [[nodiscard]] bool background_is_due(Now now) const;

  const Topology& topology_;
  const NodeIndex self_;
  AntiEntropyOptions options_;
  SlotStore& store_;
  MergeStore& merges_;
  Outbox& outbox_;
  std::map<NodeIndex, Peer> peers_;  // Those that share keys.
  Stamp watermark_ = 0;
  bool takes_hints_ = false;
  int64_t hints_until_us_ = kNever;  // kNever: it has not begun to wait.
  uint64_t next_id_ = 1;
  NodeIndex background_next_ = 0;
  int64_t background_us_ = 0;
  int64_t put_off_us_ = kNever;  // The first put_off() since a background pull has ended.
  std::vector<Pulled> pulled_;
  PeerDamage damage_;
  AntiEntropyCounts counts_;
  PullResponder responder_{options_, store_, next_id_};
};

}  // namespace dyno
