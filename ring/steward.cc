// SPDX-License-Identifier: Apache-2.0
#include "ring/steward.h"

#include <algorithm>
#include <variant>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

namespace dyno {

Steward::Steward(const Topology& topology, NodeIndex self, uint32_t incarnation,
                 const StewardOptions& options, Store& store, Leases& leases)
    : topology_(topology),
      self_(self),
      store_(store),
      leases_(leases),
      levels_(options.levels),
      may_leave_dc_(options.may_leave_dc),
      detector_(topology, self),
      absence_(topology, self, options.absence),
      frontier_(topology, self, options.anti_entropy.age),
      anti_entropy_(topology, self, options.anti_entropy, store, outbox_),
      restoration_(topology.node(self), store, anti_entropy_,
                   [this](NodeIndex node) { return as_restorer(node); }),
      bootstrap_(topology, self),
      completeness_(topology, self, store.clock()),
      gaps_(topology, self),
      processes_(topology.nodes().size()),
      survives_(topology.nodes().size()),
      formers_(topology.nodes().size()),
      completes_(topology.nodes().size()),
      knowns_(topology.nodes().size()),
      clocks_(topology.nodes().size()),
      lacks_dcs_(topology.nodes().size()),
      watermarks_(options.lanes),
      book_(topology, self, {incarnation, options.claim.draw}, options.claim),
      told_(topology.nodes().size()),
      contradicts_(topology.nodes().size()) {
  processes_[self] = {incarnation, options.claim.draw};
  make_view();
}

void Steward::note_holes() {
  if (is_planted(PlantedFault::kHolesComplete)) return;
  completeness_.note_holes();
  bootstrap_.note_holes();
}

void Steward::begin(Stamp known, Stamp horizon, const Lineage& lineage) {
  completeness_.begin(known, lineage.born);
  stored_known_ = known;
  dropped_known_ = lineage.dropped;
  was_stale_ = lineage.was_stale && known <= lineage.dropped;
  if (was_stale_ && !is_planted(PlantedFault::kForgetsDrop)) bootstrap_.note_dropped();
  if (known != 0 && known <= lineage.dropped && !is_planted(PlantedFault::kForgetsDrop)) {
    completeness_.disclaim();
    known = horizon = 0;
  }
  if (completeness_.has_holes()) completeness_.disclaim();
  gaps_.begin(completeness_.complete() != 0, lineage.gaps);
  bootstrap_.begin_with_data(known != 0);
  frontier_.begin(horizon);
  completeness_.set_horizon(horizon, 0);
  anti_entropy_.take_hints(true);
  outbox_.notes.clear();  // The first view, which no lane has got yet.
  make_view();
}

void Steward::link_up(Now now, NodeIndex node, uint64_t features) {
  ++links_;
  contradicts_[node] = false;
  detector_.link_up(now, node);
  anti_entropy_.allow(node, may_pull_from(node));
  anti_entropy_.link_up(now, node, features);
  bootstrap_.greeted(node, (features & kTakesHints) != 0);
  absence_.greeted(node, (features & kDropsOld) != 0);
}

void Steward::link_down(Now now, NodeIndex node) {
  --links_;
  detector_.link_down(now, node);
  anti_entropy_.link_down(node);
  completes_[node] = knowns_[node] = 0;
}

void Steward::dial_failed(NodeIndex node) {
  bootstrap_.unreachable(node);
  contradicts_[node] = false;
}

void Steward::handle_note(const Note& note) {
  if (const auto* seen = std::get_if<PeerSeen>(&note)) {
    const ProcessId process{seen->incarnation, seen->claim.draw};
    if (process < processes_[seen->node]) return;
    lacks_dcs_[seen->node] = seen->lacks_dcs;
    absence_.came_back(seen->node);
    count_awaited();
    // Lowers what is published if the peer was given up: it may have writes that this node lacks.
    publish();
    book_.said(seen->node, process, seen->claim);
    if (seen->reached.port != 0) book_.reached(seen->node, process, seen->reached);
    if (process == processes_[seen->node]) {
      if (view_->addresses != book_.shared() || view_->horizon > frontier_.droppable()) make_view();
      return;
    }
    formers_[seen->node] = {processes_[seen->node].incarnation,
                            std::exchange(survives_[seen->node], 0)};
    processes_[seen->node] = process;
    frontier_.peer_seen(seen->node, seen->incarnation, seen->lanes, store_.clock());
    completeness_.peer_seen(seen->node);
    actor_lease_.peer_restarted();
    anti_entropy_.allow(seen->node, may_pull_from(seen->node));
    anti_entropy_.peer_seen(seen->node, seen->incarnation);
    publish();
    make_view();
  } else if (const auto* mark = std::get_if<MarkSeen>(&note)) {
    if (mark->node == self_) {
      watermarks_[mark->lane] = mark->watermark;
    } else {
      // The peer does not know what is written in data centers that it lacks.
      Stamp published = lacks_dcs_[mark->node] ? 0 : mark->published;
      frontier_.mark(mark->node, mark->incarnation, mark->lane, mark->watermark, published,
                     store_.clock());
    }
  } else if (const auto* dirty = std::get_if<SlotsDirty>(&note)) {
    anti_entropy_.demand_dirty(*dirty);
  } else if (const auto* superseded = std::get_if<Superseded>(&note)) {
    (superseded->for_good ? is_superseded_ : is_refused_) = true;
    make_view();
  }
}

bool Steward::is_of_last_dc(NodeIndex node) const {
  return topology_.node(node).dc_index + 1U == topology_.dcs().size();
}

bool Steward::has_last_dc() const {
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (is_of_last_dc(node) && processes_[node].incarnation != 0) return true;
  }
  return false;
}

// The last data center is started when all nodes have it in their lists. Before that, none of its
// nodes has written anything, or waits to hear of removals.
bool Steward::is_awaited(NodeIndex node) const {
  if (absence_.is_given_up(node)) return false;
  return !is_of_last_dc(node) || processes_[node].incarnation != 0 || !contains(lacks_dcs_, true);
}

void Steward::count_awaited() {
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (absence_.is_given_up(node)) {
      frontier_.give_up(node, store_.clock());
    } else {
      is_awaited(node) ? frontier_.remember(node, store_.clock()) : frontier_.forget(node);
    }
  }
}

void Steward::look_at_absent(Now now) {
  std::vector<bool> is_there(processes_.size());
  for (NodeIndex node = 0; node < is_there.size(); ++node) {
    is_there[node] = detector_.state_of(node) != NodeState::kDown;
  }
  absence_.look(now, is_there, store_.is_crowded());
  missing_.clear();
  Missing missing = absence_.missing();
  if (!missing.nodes.empty()) {
    append_extension(kMissingTag, missing, &missing_);
    gaps_.misses_node();
  }
  count_awaited();
}

void Steward::handle_timeout(Now now) {
  if (now.mono_us >= detector_.next_timeout()) {
    detector_.handle_timeout(now);
    // Watermarks advance with time even when nothing is written.
    (void)store_.observe(first_stamp_of(now.unix_ms));
    look_at_clocks(now);
    look_at_absent(now);
    look_at_place(now);
    look_at_list(now);
    look_at_peers(now);
    if (drop_if_stale(now)) {
      bootstrap_.handle_timeout(now);
      allow_pulls();
    }
    if (bootstrap_.is_filled()) anti_entropy_.take_hints(false);
    publish();
    frontier_.handle_timeout(now, store_.clock(), published_, absence_.awaits_majority());
    completeness_.set_horizon(frontier_.horizon(), frontier_.known_by_all());
    renew_actor_lease();
    demand_pulls(now);
    make_view();
  }
  anti_entropy_.handle_timeout(now);
}

// While all peers that are up refuse this node, it does not begin to serve: they have what it
// lacks. Nor does it begin together with others that lack the same: their lists may be wrong, too.
void Steward::look_at_place(Now now) {
  // More than the pause between two attempts.
  constexpr int64_t kSilenceUs = 5000 * kMicrosPerMs;
  auto is_recent = [&](int64_t at_us) {
    return at_us != kNever && now.mono_us - at_us <= kSilenceUs;
  };
  if (links_ == 0 && is_recent(turned_away_us_)) bootstrap_.postpone(now);
  if (is_recent(kept_out_us_)) bootstrap_.keep_out(now);
  if (std::exchange(is_refused_, false)) {
    refused_last_us_ = now.mono_us;
    if (refused_since_us_ < 0) refused_since_us_ = now.mono_us;
  }
  if (links_ > 0 || now.mono_us - refused_last_us_ > kSilenceUs) refused_since_us_ = -1;
  if (refused_since_us_ < 0) return;
  bootstrap_.postpone(now);
  if (refused_last_us_ - refused_since_us_ > kRefusedUs) is_superseded_ = true;
}

// An operator who overlooks that this node stays kLoading would restart the next one with the same
// list, until no node has the data. So the process gives up, unless the mistake may well be that of
// the others: it has joined a ring, or more nodes have its list than contradict it.
void Steward::look_at_list(Now now) {
  if (has_joined_) return;
  has_joined_ = bootstrap_.is_filled();
  for (NodeIndex node = 0; node < contradicts_.size(); ++node) {
    has_joined_ |= node != self_ && detector_.state_of(node) > NodeState::kLoading;
  }
  if (has_joined_ || std::count(contradicts_.begin(), contradicts_.end(), true) <= links_) {
    outvoted_since_us_ = kNever;
    return;
  }
  outvoted_since_us_ = std::min(outvoted_since_us_, now.mono_us);
  has_wrong_list_ |= now.mono_us - outvoted_since_us_ >= kOutvotedUs;
}

void Steward::pass_on_state(NodeIndex node) {
  const NodeState state = detector_.state_of(node);
  const bool is_unborn = !is_awaited(node) && !absence_.is_given_up(node);
  bootstrap_.heard(node, {.state = state,
                          .is_complete = completes_[node] != 0,
                          .is_trusted = completeness_.trusts(node),
                          .can_fill = completeness_.can_fill(node),
                          .is_stale = completeness_.is_stale(node),
                          .is_forgotten = absence_.is_forgotten(node) || is_unborn});
  const Supply supply{state != NodeState::kLoading, completes_[node], completeness_.born_of(node)};
  anti_entropy_.heard(node, state == NodeState::kDown ? std::nullopt : std::optional(supply),
                      detector_.least_round_trip_us(node));
}

void Steward::look_at_peers(Now now) {
  if (!View::may_write(own_state())) leases_.drop(now);
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node == self_) continue;
    if (absence_.is_given_up(node) && detector_.state_of(node) == NodeState::kDown) {
      // What it said of its data no longer holds, and it may answer pulls before it says more.
      completeness_.peer_seen(node);
      gaps_.given_up(node);
    }
    pass_on_state(node);
    if (!detector_.is_due(now, node)) continue;
    write_heartbeat(MessageKind::kHeartbeat, 0, node, detector_.heartbeat(now, node),
                    &outbox_.to_nodes[node]);
  }
}

void Steward::write_heartbeat(MessageKind kind, uint64_t id, NodeIndex to, Heartbeat heartbeat,
                              std::string* out) const {
  // A horizon says that its node has everything that is alive up to there.
  Horizons horizons = has_begun_drop() ? Horizons{{{self_, 0}}} : completeness_.horizons_for(to);
  std::string extensions = missing_;
  if (horizons.nodes.size() > 1) append_extension(kHorizonsTag, horizons, &extensions);
  Birth birth{completeness_.born()};
  append_extension(kBirthTag, birth, &extensions);
  SoundUntil until{completeness_.sound_until()};
  if (kind == MessageKind::kHeartbeatAnswer) append_extension(kSoundUntilTag, until, &extensions);
  KnownNear known{knowns_[self_]};
  if (leases_.is_near(to)) append_extension(kKnownNearTag, known, &extensions);
  GapList list = view_->gaps;
  if (!list.gaps.empty()) append_extension(kGapsTag, list, &extensions);
  if (levels_ != nullptr) {
    LevelChanges levels{levels_->read.change(), levels_->write.change()};
    if (levels.read != 0 || levels.write != 0) append_extension(kLevelsTag, levels, &extensions);
  }
  heartbeat.stamp = store_.clock();
  heartbeat.state = static_cast<uint8_t>(own_state());
  heartbeat.complete = is_far_ahead_ ? 0 : completeness_.complete();
  heartbeat.sound = completeness_.sound();
  heartbeat.horizon = Completeness::largest(horizons);
  heartbeat.extensions = extensions;
  write_message(kind, id, heartbeat, out);
}

// A peer that may hold data that is forgotten here counts as loading: nothing is requested from it.
NodeState Steward::state_of(NodeIndex node) const {
  NodeState state = detector_.state_of(node);
  return state == NodeState::kDown || completeness_.trusts(node) ? state : NodeState::kLoading;
}

void Steward::publish() {
  const Stamp claims_max = restoration_.limit_claims(received_);
  published_ = received_ = knowns_[self_] = 0;
  // Neither the peers nor the disk may take a node for complete that is about to drop its data.
  if (!bootstrap_.is_filled() || completeness_.stale_until() != 0) return;
  if (completeness_.has_holes()) close_holes();
  if (completeness_.complete() != 0) gaps_.filled(store_.clock());
  for (const NodeIndex node : absence_.missing().nodes) {
    if (absence_.may_go_on_apart(node)) gaps_.parted(node, parted_at(node));
  }
  gaps_.serves(completeness_.known());
  // A restart that found the data complete without its gaps would forget them.
  keep_lineage();
  // The store has every write of a lane up to the lane's watermark.
  const Stamp own = std::min(std::ranges::min(watermarks_), claims_max);
  knowns_[self_] = frontier_.known_near(own);
  received_ = frontier_.published(own);
  passed_over_ = frontier_.passed_over();
  const auto [complete, horizon] = completeness_.inheritance();
  if (complete != 0) (void)store_.keep_known(complete, horizon);
  published_ = store_.keep_known(received_, frontier_.horizon());
  stored_known_ = std::max({stored_known_, complete, received_});
  completeness_.published(published_);
  // Data that has returned under rule 11 of completeness.h, or fills a gap, has old writes that no
  // stream brings.
  const auto is_older = [this](NodeIndex node) {
    return completeness_.is_born_before(node) || gaps_.has_gap_towards(node);
  };
  if (std::ranges::any_of(frontier_.unpulled(), is_older)) received_ = 0;
}

void Steward::keep_lineage() {
  if (bootstrap_.is_short()) dropped_known_ = std::max<Stamp>(dropped_known_, 1);
  store_.keep_lineage({completeness_.born(), gaps_.to_store(), dropped_known_, was_stale_});
}

void Steward::renew_actor_lease() {
  const Stamp clock = store_.clock();
  const Stamp born = completeness_.born();
  const auto [earliest, latest] = frontier_.watermark_range(clock);
  const Stamp until = actor_lease_.look({clock, earliest, latest, frontier_.known_by_all(), born});
  if (until != 0) store_.lease_actor(born, until);
}

int64_t Steward::next_timeout() const {
  return std::min(detector_.next_timeout(), anti_entropy_.next_timeout());
}

void Steward::wish(NodeState state) {
  DYNO_CHECK(state == NodeState::kNormal || state == NodeState::kLeaving ||
             state == NodeState::kStandby || state == NodeState::kWritesOnly);
  wished_ = state;
  if (state == NodeState::kNormal && is_far_ahead_ && are_sharers_down()) {
    // The operator knows better whether the others will come back.
    vote_ = {};
    is_far_ahead_ = false;
  }
  make_view();
}

void Steward::refuse_writes(bool refuses) {
  // The disk is tried again and again, and a new view costs all lanes something.
  if (std::exchange(refuses_writes_, refuses) != refuses) make_view();
}

bool Steward::others_write() const {
  const Topology::Node& own = topology_.node(self_);
  const auto writes = [&](NodeIndex node) {
    const NodeState state = state_of(node);
    return View::may_write(state) || (state == NodeState::kFenced && node < self_);
  };
  return std::ranges::any_of(topology_.racks(), [&](const Topology::Rack& rack) {
    return rack.number != own.rack_number && (may_leave_dc_ || rack.dc_index == own.dc_index) &&
           std::ranges::all_of(own.sharers, [&](NodeIndex node) {
             return topology_.node(node).rack_number != rack.number || writes(node);
           });
  });
}

NodeState Steward::own_state() const {
  bool may_begin = wished_ == NodeState::kNormal || wished_ == NodeState::kWritesOnly;
  // The writes of a process that has a successor would reach no other node.
  if (is_superseded_ || refused_since_us_ >= 0) return NodeState::kLeaving;
  // Comes before any wish: others would assume that a leaving node has its data.
  if (!bootstrap_.is_filled()) {
    return bootstrap_.is_refilling() ? NodeState::kRefilling : NodeState::kLoading;
  }
  const bool lags = vote_.own_offset_ms() < -ClockVote::kFarBehindMs && others_write();
  if (may_begin && (is_far_ahead_ || lags)) return NodeState::kStandby;
  const bool is_fenced = vote_.is_fenced() || is_ahead_ || (refuses_writes_ && others_write());
  if (!may_begin || !is_fenced) return wished_;
  // A node that takes only writes, and may not originate any, runs nothing.
  return wished_ == NodeState::kNormal ? NodeState::kFenced : NodeState::kStandby;
}

std::vector<KnownNode> Steward::known() const {
  std::vector<KnownNode> nodes;
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    uint32_t incarnation = processes_[node].incarnation;
    if (incarnation != 0) nodes.push_back({node, incarnation});
  }
  return nodes;
}

Stamp Steward::complete_beside(const Topology::Rack& own) const {
  Stamp best = 0;
  for (RackNumber rack : topology_.dcs()[own.dc_index].racks) {
    if (rack == own.number) continue;
    Stamp least = Completeness::kAll;
    for (NodeIndex each : topology_.rack(rack).nodes) {
      least = std::min(least, view_->nodes[each].complete);
    }
    best = std::max(best, least);
  }
  return best;
}

// Claims stop at the last write that came from a process which has died. They go further only by
// passing over what it never sent, when it was given up or has a successor.
void Steward::look_at_survival() {
  for (const Topology::Rack& rack : topology_.racks()) {
    const Stamp claimed = complete_beside(rack);
    for (NodeIndex node : rack.nodes) {
      if (clocks_[node] == 0 || absence_.is_given_up(node)) continue;
      if (claimed > HybridClock::furthest_ahead(clocks_[node])) continue;
      survives_[node] = std::max(survives_[node], claimed);
    }
  }
}

void Steward::make_view() {
  if (bootstrap_.is_filled()) completeness_.serves(store_.clock());
  if (view_ != nullptr) look_at_survival();
  auto view = std::make_shared<View>();
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    View::NodeView seen;
    seen.state = node == self_ ? own_state() : state_of(node);
    seen.incarnation = processes_[node].incarnation;
    seen.draw = processes_[node].draw;
    seen.cannot_reach = detector_.cannot_reach(node);
    seen.lacks_dcs = lacks_dcs_[node];
    seen.is_awaited = is_awaited(node);
    seen.is_given_up = absence_.is_given_up(node);
    if (node != self_) seen.clock_offset_ms = detector_.clock_offset_ms(node);
    seen.epoch_ms = detector_.epoch_ms(node);
    seen.complete = node == self_ ? completeness_.complete() : completes_[node];
    seen.survives = survives_[node];
    seen.former = formers_[node];
    seen.round_trip_us = detector_.least_round_trip_us(node);
    if (!completeness_.trusts(node)) {
      seen.untold_horizon = Completeness::largest(completeness_.horizons_for(node));
    }
    view->nodes.push_back(seen);
  }
  view->published = restoration_.needs_tombstones() ? 0 : published_;
  view->horizon = frontier_.droppable();
  // Lanes drop tombstones up to there. A restart that misses them must find the horizon, too.
  (void)store_.keep_known(0, frontier_.horizon());
  keep_lineage();
  view->received = received_;
  view->passed_over = passed_over_;
  view->known = knowns_[self_];
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (!leases_.is_near(node) || is_planted(PlantedFault::kSettlesAlone)) continue;
    view->known = std::min(view->known, knowns_[node]);
  }
  view->born = completeness_.born();
  view->sound = completeness_.sound_until();
  view->gaps = gaps_.list();
  view->addresses = book_.shared();
  view->lacks_data =
      !bootstrap_.is_filled() || (dropped_known_ != 0 && completeness_.complete() == 0);
  view->is_superseded = is_superseded_;
  view->has_wrong_list = has_wrong_list_;
  view->would_flush_others = would_flush_others_;
  view->takes_hints = anti_entropy_.takes_hints();
  view_ = std::move(view);
  outbox_.notes.emplace_back(ViewChanged{view_});
}

std::string Steward::describe() const {
  const bool waits = is_dropping() && !has_begun_drop() && is_cut_off();
  return "state " + std::string(node_state_name(own_state())) +
         (is_superseded_ ? ", another process has taken its place\n" : "\n") +
         (waits ? "stale, keeps its data until absent nodes are back or forgotten\n" : "") +
         detector_.describe() + completeness_.describe() + gaps_.describe() + frontier_.describe() +
         anti_entropy_.describe() + bootstrap_.describe();
}

}  // namespace dyno
