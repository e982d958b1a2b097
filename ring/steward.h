// SPDX-License-Identifier: Apache-2.0
//
// Everything that a node does for the ring apart from requests. There is one steward per node,
// driven with lane 0, over whose links its messages go. It decides nothing itself: it passes events
// to these parts in the right order, and turns what they know into heartbeats and into the view
// that all lanes use. A part knows only those above it.
//
//   Membership        which peers are up or given up, and what they report
//   HeartbeatPace     which of them are asked seldom
//   Admission         whether the ring accepts this process
//   AddressGossip     where the nodes are reached
//   ClockFence        whether this node's clocks allow it to serve
//   DataStatus        how complete its data is, and which peers it trusts
//   DataClaims        what it publishes and stores about that
//   StaleDataPurge    when it drops stale data
//   RepairScheduler   from whom it pulls
//   OwnState          the state that it reports
//   ActorLease        when it counts as its rack's actor
//   Primacy           for which keys it is the primary
//   Handoff           when it may run commands on keys that have moved here
//   Consensus         which groups it leads, and what their logs have
//   OwnProgress       what it has to do in each epoch
//   ChangeControl     how the ring gets its next epoch
//
// It installs an epoch first, and the lanes get it with the next view.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "ring/change/change_control.h"
#include "ring/change/handoff.h"
#include "ring/change/own_progress.h"
#include "ring/consensus/consensus.h"
#include "ring/consensus/proposals/held_exports.h"
#include "ring/core/address_book.h"
#include "ring/core/held_message.h"
#include "ring/core/machine.h"
#include "ring/core/note.h"
#include "ring/core/outbox.h"
#include "ring/core/shared_level.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/membership/actor_lease.h"
#include "ring/membership/address_gossip.h"
#include "ring/membership/admission.h"
#include "ring/membership/clock_fence.h"
#include "ring/membership/heartbeat_pace.h"
#include "ring/membership/membership.h"
#include "ring/membership/own_state.h"
#include "ring/membership/primacy.h"
#include "ring/membership/reachability.h"
#include "ring/repair/completeness/data_claims.h"
#include "ring/repair/completeness/data_status.h"
#include "ring/repair/repair_scheduler.h"
#include "ring/repair/stale_data_purge.h"

namespace dyno {

struct StewardOptions {
  uint16_t lanes = 1;  // Of this node.
  PlaceClaim claim;
  bool may_leave_dc = false;  // As in CoordinatorOptions.
  bool is_preferred = false;  // See Primacy.
  AbsenceOptions absence;
  AntiEntropyOptions anti_entropy;
  ConsensusOptions consensus;
  SharedLevels* levels = nullptr;  // Kept equal on all nodes; must outlive the steward. Null: none.
  ChangeOptions changes;
  MeshOptions mesh;  // As in LaneOptions.
  // What a node that joins must have as this one does. May be empty.
  std::function<std::vector<RingSetting>()> settings;
  // Simulated nodes share the result. May be empty.
  std::function<SharedTopology(SharedDocument)> make_topology;
};

class Steward {
 public:
  static constexpr int64_t kOutvotedUs = Admission::kOutvotedUs;

  Steward(const Topology& topology, NodeIndex self, uint32_t incarnation,
          const StewardOptions& options, Store store, SharedLogs& logs);

  // The node starts with data from disk, for which LineageStore::keep_known() and keep_lineage()
  // were last given these. Called before anything else, and not at all if there is no data.
  void begin(Stamp known, Stamp horizon, const Lineage& lineage = {});
  // The node is durable, and has these records of its logs. Before any event.
  void use_disk(RaftDisk& disk, const StoredLogs& stored) { consensus_.use_disk(disk, stored); }
  // Like begin(): see Bootstrap::await_all().
  void await_all_donors() { data_.bootstrap.await_all(); }
  // Before begin(): damage has cost the data some keys. See rule 17 of completeness.h.
  void note_holes() { data_.note_holes(); }
  // The data has never been in a ring, and was last flushed then; 0: not so. That must not reach
  // peers with other data from before, so the process gives up when it meets one.
  void note_early_flush(Stamp stamp) { admission_.note_early_flush(stamp); }

  // See AddressBook.
  void suggest(NodeIndex node, const PeerAddress& address) { addresses_.suggest(node, address); }

  // Called by lane 0, for its own links.
  void link_up(Now now, NodeIndex node, const PeerTraits& traits);
  void link_down(Now now, NodeIndex node);
  // All addresses of the node were tried.
  void dial_failed(NodeIndex node);
  // See Bootstrap.
  void expect_readers() { data_.bootstrap.expect_readers(); }
  [[nodiscard]] bool awaits_readers() const { return data_.bootstrap.awaits_readers(); }
  void note_mute(Now now, NodeIndex node) { data_.bootstrap.note_mute(now, node); }
  // See Admission for both.
  void turned_away(Now now, bool has_data = false) { admission_.turned_away(now, has_data); }
  void set_contradicts(NodeIndex node, bool contradicts) {
    admission_.set_contradicts(node, contradicts);
  }
  // The peer has opened a new link to this node.
  void greeted(NodeIndex node) { addresses_.greeted(node); }
  void note_traffic(Now now, NodeIndex from) { members_.detector.note_traffic(now, from); }
  // The node lives, but its heartbeats are held up.
  void note_busy(Now now, NodeIndex node) {
    members_.detector.heard(now, node);
    consensus_.note_busy(now, node);
  }
  // Messages of the kinds that the steward handles. kBroken: the body is invalid.
  [[nodiscard]] static bool is_answer(MessageKind kind);
  [[nodiscard]] Handled handle_answer(Now now, NodeIndex from, const PeerMessage& message);
  [[nodiscard]] static bool is_question(MessageKind kind);
  [[nodiscard]] PullResponder& pull_responder() { return repairs_.anti_entropy.responder(); }
  [[nodiscard]] Handled handle_question(Now now, LinkId link, NodeIndex from,
                                        const PeerMessage& message);

  void handle_note(const Note& note);
  void handle_timeout(Now now);
  [[nodiscard]] int64_t next_timeout() const;
  // At the end of each turn of lane 0. See Consensus::advance().
  [[nodiscard]] std::vector<Consensus::Committed> advance(Now now);

  // RING REPAIR: pull from every peer.
  void repair() { repairs_.demand_all(); }
  [[nodiscard]] bool is_repaired() const { return repairs_.is_quiet(); }
  // RING FORGET: see Absence::forget().
  void forget(NodeIndex node) { members_.absence.forget(node); }
  // The state that an operator wants for this node, until the next call: kNormal, kStandby,
  // kWritesOnly or kLeaving. It takes effect as far as possible: a node that fills its memory
  // continues with that.
  void wish(NodeState state);
  // Asks the ring to agree to the edit. Ends with the note EditEnded, which has the ticket.
  void submit(Now now, uint64_t ticket, MemberEdit edit) {
    changes_.petitions().submit(now, ticket, std::move(edit));
  }
  // For lane 0. REQUIRES: the applicant has a host.
  [[nodiscard]] JoinAnswer answer_join(const Join& join);
  void set_move_rate(int64_t bytes_per_second) {
    repairs_.anti_entropy.set_move_rate(bytes_per_second);
  }
  // While the indexes of searches are behind the keys, the copy for a change of the ring is not
  // complete. While the node awaits them, it leads only if it is elected for want of another.
  void note_indexes(bool are_behind, bool are_awaited);
  // The disk of this node takes no writes, or takes them again.
  void refuse_writes(bool refuses);

  [[nodiscard]] const Topology& topology() const { return topology_; }
  // For previews of edits (member_edit.h).
  [[nodiscard]] MemberFacts member_facts() const { return changes_.facts(); }
  [[nodiscard]] const ChangeSummary& change_summary() const { return changes_.summary(); }
  [[nodiscard]] const CopyCounts& copied() const { return progress_.report().copied; }
  // It still erases keys that it does not hold.
  [[nodiscard]] bool is_cleaning() const { return progress_.is_cleaning(); }
  [[nodiscard]] NodeState own_state() const;
  [[nodiscard]] const Consensus& consensus() const { return consensus_; }
  [[nodiscard]] const Bootstrap& bootstrap() const { return data_.bootstrap; }
  [[nodiscard]] const SharedView& view() const { return view_; }
  [[nodiscard]] const FailureDetector& failure_detector() const { return members_.detector; }
  [[nodiscard]] const Frontier& frontier() const { return data_.frontier; }
  [[nodiscard]] const Completeness& completeness() const { return data_.completeness; }
  // How often this node dropped its data because it was stale.
  [[nodiscard]] uint64_t drops() const { return purge_.drops(); }
  [[nodiscard]] bool is_dropping() const { return purge_.is_active(); }
  [[nodiscard]] const AntiEntropy& anti_entropy() const { return repairs_.anti_entropy; }
  [[nodiscard]] std::string describe() const;

  // Lane 0 takes the contents when it is drained.
  [[nodiscard]] Outbox& outbox() { return outbox_; }

 private:
  void install(Now now, SharedDocument document);
  // False if the peer has a later epoch: what it says of its data may not concern this node then.
  [[nodiscard]] bool is_of_known_epoch(NodeIndex from, const Standing& standing);
  void peer_seen(const PeerSeen& seen);
  void note_presence(Now now, NodeIndex node);
  // A question about the keys of one slot (held_exports.h).
  template <class Question>
  [[nodiscard]] Handled answer_held(Now now, LinkId link, NodeIndex from,
                                    const PeerMessage& message);
  [[nodiscard]] Handled take_heartbeat_answer(Now now, NodeIndex from, const PeerMessage& message);
  [[nodiscard]] Handled answer_heartbeat(Now now, NodeIndex from, const PeerMessage& message,
                                         std::string* out);
  // Adds what this node reports about itself to `head`, and writes the message.
  void write_heartbeat(MessageKind kind, uint64_t id, NodeIndex to, const Heartbeat& head,
                       std::string* out, bool is_urgent = false, Pace pace = {});
  void send_heartbeat(Now now, NodeIndex to, bool is_urgent);
  // Heartbeats and a view ahead of their time, while requests wait for a primary.
  void hurry(Now now);
  void tell_news(Now now);

  // The round of each heartbeat, and its steps.
  void look_at_all(Now now);
  void look_at_clocks(Now now);
  void look_at_admission(Now now);
  void look_at_peers(Now now);
  // False while stale data is still there.
  [[nodiscard]] bool purge_if_stale(Now now);
  void renew_actor_lease();
  void look_at_progress(Now now);
  void advance_fill(Now now);

  void publish();
  void make_view(bool wants_marks = false);

  Topology topology_;
  SharedTopology shared_topology_;  // The same, for views.
  const std::function<std::vector<RingSetting>()> settings_;
  const std::function<SharedTopology(SharedDocument)> make_topology_;
  const NodeIndex self_;
  const Store store_;
  SharedLevels* const levels_;
  Outbox outbox_;
  Membership members_;
  HeartbeatPace pace_;
  Reachability reachability_;
  Admission admission_;
  AddressGossip addresses_;
  ClockFence clocks_;
  DataStatus data_;
  DataClaims claims_;
  StaleDataPurge purge_;
  RepairScheduler repairs_;
  OwnState own_state_;
  ActorLease actor_lease_;
  Primacy primacy_;
  Handoff handoff_;
  SharedLogs& logs_;
  Consensus consensus_;
  HeldExports exports_;
  uint64_t resignations_ = 0;         // See View.
  std::vector<uint64_t> yielded_to_;  // By lane: the last of them that it has followed.
  OwnProgress progress_;
  ChangeControl changes_;
  SharedView view_;
  int64_t next_cleaning_us_ = kNever;
  bool are_indexes_behind_ = false;
  bool awaits_indexes_ = false;
};

}  // namespace dyno
