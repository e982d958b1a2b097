// SPDX-License-Identifier: Apache-2.0
//
// Everything that a node does for the ring apart from requests. There is one steward per node,
// driven with lane 0. It combines the failure detector, the frontier, anti-entropy and the filling
// of an empty memory, and turns what they know into the view that all lanes use. Its messages go
// over the links of lane 0.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ring/coordinator/leases.h"
#include "ring/core/address_book.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/note.h"
#include "ring/core/outbox.h"
#include "ring/core/shared_level.h"
#include "ring/core/slot_set.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/absence.h"
#include "ring/membership/actor_lease.h"
#include "ring/membership/clock_vote.h"
#include "ring/membership/failure_detector.h"
#include "ring/repair/anti_entropy.h"
#include "ring/repair/bootstrap.h"
#include "ring/repair/completeness.h"
#include "ring/repair/frontier.h"
#include "ring/repair/gaps.h"
#include "ring/repair/restoration.h"

namespace dyno {

struct StewardOptions {
  uint16_t lanes = 1;  // Of this node.
  PlaceClaim claim;
  bool may_leave_dc = false;  // As in CoordinatorOptions.
  AbsenceOptions absence;
  AntiEntropyOptions anti_entropy;
  SharedLevels* levels = nullptr;  // Kept equal on all nodes; must outlive the steward. Null: none.
};

class Steward {
 public:
  // How long a process waits for another one to give up its place, before it gives up itself.
  static constexpr int64_t kRefusedUs = 10'000 * kMicrosPerMs;
  // How long a new process looks for nodes that accept its list, once others have refused it.
  static constexpr int64_t kOutvotedUs = 3000 * kMicrosPerMs;

  Steward(const Topology& topology, NodeIndex self, uint32_t incarnation,
          const StewardOptions& options, Store& store, Leases& leases);

  // The node starts with data from disk, for which Store::keep_known() and keep_lineage() were last
  // given these. Called before anything else, and not at all if there is no data.
  void begin(Stamp known, Stamp horizon, const Lineage& lineage = {});
  // Likewise: see Bootstrap::await_all().
  void await_all_donors() { bootstrap_.await_all(); }
  // Before begin(): damage has cost the data some keys. See rule 17 of completeness.h.
  void note_holes();
  // The data has never been in a ring, and was last flushed then; 0: not so. That must not reach
  // peers with other data from before, so the process gives up when it meets one.
  void note_early_flush(Stamp stamp) { early_flush_ = stamp; }

  // Called by lane 0, for its own links.
  void link_up(Now now, NodeIndex node, uint64_t features);
  void link_down(Now now, NodeIndex node);
  // All addresses of the node were tried.
  void dial_failed(NodeIndex node);
  // A peer that is up refuses this node, for any reason. `has_data`: because of its list of nodes,
  // and the peer serves.
  void turned_away(Now now, bool has_data = false) {
    turned_away_us_ = now.mono_us;
    if (has_data) kept_out_us_ = now.mono_us;
  }
  // Whether the peer serves with a list of nodes that contradicts this one's, as of the last dial.
  void set_contradicts(NodeIndex node, bool contradicts) { contradicts_[node] = contradicts; }
  // The peer has opened a new link to this node.
  void greeted(NodeIndex node) { told_[node] = 0; }
  void note_traffic(Now now, NodeIndex from) { detector_.note_traffic(now, from); }
  // Messages of the kinds that the steward handles. kBroken: the body is invalid.
  [[nodiscard]] static bool is_answer(MessageKind kind);
  [[nodiscard]] Handled handle_answer(Now now, NodeIndex from, const PeerMessage& message);
  [[nodiscard]] static bool is_question(MessageKind kind);
  size_t ask_ahead(const Pull& pull) { return anti_entropy_.ask_ahead(pull); }
  [[nodiscard]] Handled handle_question(Now now, LinkId link, NodeIndex from,
                                        const PeerMessage& message);

  void handle_note(const Note& note);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;

  // RING REPAIR: pull from every peer.
  void repair();
  [[nodiscard]] bool is_repaired() const {
    return anti_entropy_.is_quiet() && restoration_.is_quiet();
  }
  // RING FORGET: see Absence::forget().
  void forget(NodeIndex node) { absence_.forget(node); }
  // The state that an operator wants for this node, until the next call: kNormal, kStandby,
  // kWritesOnly or kLeaving. It takes effect as far as possible: a node that fills its memory
  // continues with that.
  void wish(NodeState state);
  // The disk of this node takes no writes, or takes them again.
  void refuse_writes(bool refuses);

  [[nodiscard]] NodeState own_state() const;
  [[nodiscard]] const Bootstrap& bootstrap() const { return bootstrap_; }
  [[nodiscard]] const SharedView& view() const { return view_; }
  [[nodiscard]] const FailureDetector& failure_detector() const { return detector_; }
  [[nodiscard]] const Frontier& frontier() const { return frontier_; }
  [[nodiscard]] const Completeness& completeness() const { return completeness_; }
  // How often this node dropped its data because it was stale.
  [[nodiscard]] uint64_t drops() const { return drops_; }
  [[nodiscard]] bool is_dropping() const { return dropping_until_ != 0; }
  [[nodiscard]] const AntiEntropy& anti_entropy() const { return anti_entropy_; }
  [[nodiscard]] std::string describe() const;

  // Lane 0 takes the contents when it is drained.
  [[nodiscard]] Outbox& outbox() { return outbox_; }

 private:
  [[nodiscard]] std::vector<KnownNode> known() const;
  // To the bootstrap and to anti-entropy.
  void pass_on_state(NodeIndex node);
  void look_at_peers(Now now);
  // Messages: steward_messages.cc.
  [[nodiscard]] bool is_in_future(Now now, Stamp horizon) const;
  [[nodiscard]] Handled take_heartbeat(Now now, NodeIndex from, const PeerMessage& message);
  // A heartbeat of the peer's own.
  [[nodiscard]] Handled take_call(Now now, NodeIndex from, const PeerMessage& message,
                                  std::string* out);
  [[nodiscard]] Handled take_addresses(const PeerMessage& message);
  void answer_heartbeat(Now now, NodeIndex from, uint64_t id, Heartbeat heartbeat,
                        std::string* out);
  void tell_addresses(NodeIndex to, std::string* out);
  void look_at_place(Now now);
  void look_at_list(Now now);
  [[nodiscard]] NodeState state_of(NodeIndex node) const;
  [[nodiscard]] bool may_pull_from(NodeIndex node) const;
  [[nodiscard]] bool may_lack_removals(NodeIndex node) const;
  void allow_pulls();
  // Adds what this node reports about itself to `to`, and writes the message.
  void write_heartbeat(MessageKind kind, uint64_t id, NodeIndex to, Heartbeat heartbeat,
                       std::string* out) const;
  // Another rack that requests may go to can run the writes of all keys of this node. Of nodes that
  // all have a full disk, the first says so to clients.
  [[nodiscard]] bool others_write() const;
  // No replica would accept this node's writes: its clock was ahead, and stamps never go back.
  [[nodiscard]] bool is_ahead(Now now) const;
  [[nodiscard]] bool are_sharers_down() const;
  void look_at_clocks(Now now);
  // A stamp that no awaited peer has drawn for a write; none while one of them is away.
  [[nodiscard]] std::optional<Stamp> latest_peer_clock(Now now) const;
  // Drops the data of a stale node; false until that is done.
  [[nodiscard]] bool drop_if_stale(Now now);
  [[nodiscard]] bool may_drop(Now now);
  // Each peer that shares keys is up and has reported its horizon, or is forgotten.
  [[nodiscard]] bool has_heard_all() const;
  [[nodiscard]] bool is_cut_off() const;
  void lower_horizon();
  [[nodiscard]] bool has_begun_drop() const { return drops_anyway_us_ == 0; }
  // The writes of a peer that is up arrive, but seconds late.
  [[nodiscard]] bool is_lagging() const;
  void look_at_cut_streams();
  void demand_pulls(Now now);
  [[nodiscard]] Restoration::Peer as_restorer(NodeIndex node) const;
  // Some node of the last data center was heard from.
  [[nodiscard]] bool has_last_dc() const;
  [[nodiscard]] bool is_of_last_dc(NodeIndex node) const;
  [[nodiscard]] bool is_awaited(NodeIndex node) const;
  void look_at_absent(Now now);
  void count_awaited();
  void note_presence(Now now, NodeIndex node);
  void publish();
  void close_holes();
  [[nodiscard]] Stamp parted_at(NodeIndex node) const;
  void keep_lineage();
  void renew_actor_lease();
  // Up to where some other rack of its data center has all writes.
  [[nodiscard]] Stamp complete_beside(const Topology::Rack& own) const;
  void look_at_survival();
  void make_view();

  const Topology& topology_;
  const NodeIndex self_;
  Store& store_;
  Leases& leases_;
  SharedLevels* const levels_;
  const bool may_leave_dc_;
  Outbox outbox_;
  FailureDetector detector_;
  ClockVote vote_;
  Absence absence_;
  Frontier frontier_;
  AntiEntropy anti_entropy_;
  Restoration restoration_;
  Bootstrap bootstrap_;
  Completeness completeness_;
  Gaps gaps_;
  ActorLease actor_lease_;
  Stamp dropping_until_ = 0;  // 0: the node drops nothing.
  // When it does so although no peers can replace the data; kNever: no peer is up; 0: it has begun.
  int64_t drops_anyway_us_ = kNever;
  // From the drop that has begun: these slots, and what is later than this stamp.
  SlotSet spared_;
  Stamp spared_after_ = 0;
  uint64_t drops_ = 0;
  Stamp stored_known_ = 0;   // The most that Store::keep_known() was told, by any process.
  Stamp dropped_known_ = 0;  // Lineage::dropped.
  bool was_stale_ = false;   // Lineage::was_stale.
  Stamp published_ = 0;      // As in the view; the next two, too.
  Stamp received_ = 0;
  std::vector<NodeIndex> passed_over_;
  std::vector<ProcessId> processes_;    // By node.
  std::vector<Stamp> survives_;         // By node: see View.
  std::vector<FormerProcess> formers_;  // By node.
  std::vector<Stamp> completes_;        // By node: what it reported, while its link is up.
  std::vector<Stamp> knowns_;      // Likewise for Frontier::known_near(), and that of this node.
  std::vector<Stamp> clocks_;      // By node: its latest hybrid clock.
  std::vector<bool> lacks_dcs_;    // By node: see View.
  std::vector<Stamp> watermarks_;  // Of this node's lanes.
  std::string missing_;            // An extension of heartbeats; empty if no node is missing.
  bool refuses_writes_ = false;    // The disk takes none.
  bool is_ahead_ = false;          // The last result of is_ahead().
  bool is_far_ahead_ = false;      // Of the ring, by either of its clocks (clock_vote.h).
  AddressBook book_;
  std::vector<uint64_t> told_;  // By node: the version of the book that it knows; 0: none.
  SharedView view_;
  NodeState wished_ = NodeState::kNormal;
  int links_ = 0;  // How many own links of lane 0 are up.
  // Another process has the place for the time being: a peer has just said so, and since when no
  // peer has said otherwise; -1: one has.
  bool is_refused_ = false;
  int64_t refused_since_us_ = -1;
  int64_t refused_last_us_ = 0;
  bool is_superseded_ = false;
  // When a peer last refused this node, and when one that has data did; kNever: never.
  int64_t turned_away_us_ = kNever;
  int64_t kept_out_us_ = kNever;
  std::vector<bool> contradicts_;  // By node.
  int64_t outvoted_since_us_ = kNever;
  bool has_joined_ = false;  // It has served, or a serving node has accepted it.
  bool has_wrong_list_ = false;
  Stamp early_flush_ = 0;
  bool would_flush_others_ = false;
};

}  // namespace dyno
