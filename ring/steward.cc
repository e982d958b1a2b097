// SPDX-License-Identifier: Apache-2.0
#include "ring/steward.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "ring/core/planted_fault.h"
#include "ring/membership/full_heartbeat.h"
#include "ring/repair/completeness/prehistory.h"
#include "ring/repair/repair_exchange.h"

namespace dyno {
namespace {

// Whether all keys of the node have a primary.
bool has_primaries_for(const View& view, NodeIndex node) {
  const Topology& topology = *view.epoch;
  const Topology::Node& place = topology.node(node);
  const auto has_primary = [&](TokenRange range) {
    return view.primary_of(topology, place.dc_index, range.first) != kNoNode;
  };
  return std::ranges::all_of(place.sharers, [&](NodeIndex sharer) {
    return std::ranges::all_of(intersected(place.ranges, topology.node(sharer).ranges),
                               has_primary);
  });
}

// The sum over the node's groups; 0 unless each has a leader that serves.
uint64_t terms_of_leaders(const SharedView& view, NodeIndex node) {
  if (view == nullptr || view->leaders == nullptr) return 0;
  const Leaders& leaders = *view->leaders;
  uint64_t terms = 0;
  for (size_t i = 0; i < leaders.by_group.size(); ++i) {
    if (!leaders.groups->all()[i].has(node)) continue;
    if (leaders.by_group[i].node == kNoNode) return 0;
    terms += leaders.by_group[i].term;
  }
  return terms;
}

}  // namespace

Steward::Steward(const Topology& topology, NodeIndex self, uint32_t incarnation,
                 const StewardOptions& options, Store store, SharedLogs& logs)
    : topology_(topology),
      shared_topology_(std::make_shared<const Topology>(topology)),
      settings_(options.settings),
      make_topology_(options.make_topology),
      self_(self),
      store_(store),
      levels_(options.levels),
      members_(topology_, self, {incarnation, options.claim.draw}, options.absence),
      pace_(topology_, self, options.mesh),
      reachability_(topology_, self, members_.detector),
      addresses_(topology_, self, {incarnation, options.claim.draw}, options.claim),
      clocks_(topology_, self, options.may_leave_dc, members_),
      data_(topology_, self, options.anti_entropy.age, store.clock.clock(), members_),
      claims_(topology_, self, options.lanes, store.lineage, store.clock, members_, data_),
      purge_(topology_, self, store.lineage, store.clock, members_, data_, claims_),
      repairs_(topology_, self, options.anti_entropy, store, outbox_, members_, data_, purge_),
      own_state_(topology_, self, options.may_leave_dc,
                 [&data = data_](NodeIndex node) { return data.state_of(node); }),
      primacy_(topology_, self, options.lanes, options.is_preferred),
      handoff_(topology_, self, members_,
               [&primacy = primacy_](NodeIndex node, Stamp stamp) {
                 return primacy.has_applied(node, stamp);
               }),
      logs_(logs),
      consensus_(topology_, self, options.claim.draw + (uint64_t{incarnation} << 32),
                 options.consensus, members_, store.entries, store.clock, repairs_.anti_entropy,
                 logs, outbox_),
      exports_(logs, /*lane=*/0, outbox_),
      yielded_to_(options.lanes),
      progress_(topology_, self, options.lanes, store.epochs, store.clock, store.traits),
      changes_(topology_, self, {incarnation, options.claim.draw}, options.changes, members_,
               addresses_, progress_, outbox_) {
  if (topology_.is_gone(self)) admission_.place_taken(/*for_good=*/true);
  make_view();
}

void Steward::begin(Stamp known, Stamp horizon, const Lineage& lineage) {
  claims_.begin(known, horizon, lineage);
  repairs_.anti_entropy.take_hints(true);
  outbox_.notes.clear();  // The first view, which no lane has got yet.
  make_view();
}

void Steward::install(Now now, SharedDocument document) {
  const SharedTopology before = shared_topology_;
  shared_topology_ = make_topology_ ? make_topology_(std::move(document))
                                    : std::make_shared<const Topology>(std::move(document));
  topology_ = *shared_topology_;
  progress_.follow(*before);
  members_.follow(now);
  pace_.follow();
  reachability_.follow();
  addresses_.follow();
  const bool gains = !without(topology_.node(self_).ranges, before->node(self_).ranges).empty();
  if (gains) actor_lease_.begin_anew(store_.clock.clock());
  store_.epochs.follow(shared_topology_);
  store_.epochs.adapt(gains);
  const bool was_filled = data_.bootstrap.is_filled();
  data_.follow(now, *before, store_.clock.clock());
  repairs_.follow(now, *before);
  primacy_.follow();
  handoff_.follow();
  handoff_.set_time(now);
  consensus_.follow(now, *before, was_filled);
  changes_.follow();
  if (topology_.is_gone(self_)) admission_.place_taken(/*for_good=*/true);
  publish();
  make_view();
}

bool Steward::is_of_known_epoch(NodeIndex from, const Standing& standing) {
  if (standing.epoch <= topology_.epoch()) return true;
  changes_.fetch_from(from);
  return false;
}

JoinAnswer Steward::answer_join(const Join& join) {
  std::vector<RingSetting> settings = settings_ ? settings_() : std::vector<RingSetting>();
  for (const auto& [name, value] : join.settings) {
    const auto own = std::ranges::find(settings, name, &RingSetting::name);
    if (own == settings.end() || own->value == value) continue;
    return {.result = JoinAnswer::Result::kRefused,
            .reason = name + ": expected the ring's '" + own->value + "', or no setting; got '" +
                      value + "'",
            .settings = settings};
  }
  JoinAnswer answer = changes_.petitions().answer(join);
  if (answer.result == JoinAnswer::Result::kJoined) answer.settings = std::move(settings);
  return answer;
}

void Steward::link_up(Now now, NodeIndex node, const PeerTraits& traits) {
  admission_.link_up(node);
  members_.detector.link_up(now, node);
  repairs_.allow_pulls_from(node);
  repairs_.anti_entropy.link_up(now, node);
  consensus_.link_up(node);
  data_.bootstrap.greeted(node, traits.takes_hints);
}

void Steward::link_down(Now now, NodeIndex node) {
  admission_.link_down();
  members_.detector.link_down(now, node);
  members_.reports.link_down(node);
  repairs_.anti_entropy.link_down(node);
  consensus_.link_down(node);
  changes_.link_down(now, node);
}

void Steward::dial_failed(NodeIndex node) {
  data_.bootstrap.unreachable(node);
  admission_.set_contradicts(node, false);
}

void Steward::handle_note(const Note& note) {
  if (const auto* seen = std::get_if<PeerSeen>(&note)) {
    peer_seen(*seen);
  } else if (const auto* mark = std::get_if<MarkSeen>(&note)) {
    if (mark->node == self_) {
      claims_.lane_reached(mark->lane, mark->watermark);
    } else {
      data_.mark(*mark, store_.clock.clock());
      if (mark->incarnation == members_.reports.of(mark->node).process.incarnation) {
        primacy_.applied(mark->node, mark->lane, mark->applied);
      }
    }
  } else if (const auto* dirty = std::get_if<SlotsDirty>(&note)) {
    repairs_.anti_entropy.demand_dirty(*dirty);
  } else if (const auto* superseded = std::get_if<Superseded>(&note)) {
    admission_.place_taken(superseded->for_good);
    make_view();
  } else if (const auto* yielded = std::get_if<LaneYielded>(&note)) {
    primacy_.lane_yielded(yielded->lane, yielded->handover, store_.clock.clock());
    yielded_to_[yielded->lane] = yielded->resignation;
  } else if (const auto* drained = std::get_if<LaneDrained>(&note)) {
    const bool had_drained = progress_.report().is_drained;
    progress_.lane_drained(drained->lane, drained->epoch);
    // New holders begin to copy when a heartbeat has told them.
    if (!had_drained && progress_.report().is_drained && topology_.phase() == ChangePhase::kCopy) {
      primacy_.hurry(Primacy::Hurry::kForRequests);
    }
  } else if (const auto* epoch = std::get_if<EpochSeen>(&note)) {
    epoch->document ? changes_.offer(epoch->document) : changes_.fetch_from(epoch->node);
  } else if (const auto* awaited = std::get_if<PeersAwaited>(&note)) {
    pace_.await(awaited->nodes);
  } else if (std::holds_alternative<PrimaryWanted>(note)) {
    primacy_.hurry(Primacy::Hurry::kForRequests);
  }
}

void Steward::peer_seen(const PeerSeen& seen) {
  const ProcessId process{seen.incarnation, seen.claim.draw};
  const ProcessId known = members_.reports.of(seen.node).process;
  if (process < known || topology_.is_gone(seen.node)) return;
  members_.reports.greeted(seen.node, seen.lanes, seen.traits);
  members_.absence.came_back(seen.node);
  // A node that starts meets hundreds of sparse peers at once. The next round has a view for all.
  const bool can_wait = pace_.is_sparse(seen.node) && (process == known || known.incarnation == 0);
  if (!can_wait) {
    data_.count_awaited(store_.clock.clock());
    // Lowers what is published if the peer was given up: it may have writes that this node lacks.
    publish();
  }
  addresses_.peer_seen(seen);
  if (process != known) primacy_.replace_process(seen.node, seen.lanes);
  if (seen.dialer_lane) primacy_.reached_by(seen.node, *seen.dialer_lane);
  if (process == known) {
    if (can_wait) return;
    const bool is_outdated =
        view_->addresses != addresses_.shared() || view_->horizon > data_.frontier.droppable();
    if (is_outdated) make_view();
    return;
  }
  members_.reports.replace_process(seen.node, process);
  data_.peer_seen(seen, store_.clock.clock());
  actor_lease_.peer_restarted();
  repairs_.allow_pulls_from(seen.node);
  repairs_.anti_entropy.peer_seen(seen.node, seen.incarnation);
  if (can_wait) return;
  publish();
  make_view();
}

bool Steward::is_answer(MessageKind kind) {
  return kind == MessageKind::kHeartbeatAnswer || kind == MessageKind::kRangesAnswer ||
         kind == MessageKind::kDigestsAnswer || kind == MessageKind::kListAnswer ||
         kind == MessageKind::kPullAnswer || kind == MessageKind::kAddresses ||
         kind == MessageKind::kLeads || ChangeControl::is_answer(kind) ||
         Consensus::is_answer(kind);
}

Handled Steward::handle_answer(Now now, NodeIndex from, const PeerMessage& message) {
  members_.detector.heard(now, from);
  note_presence(now, from);
  if (ChangeControl::is_answer(message.kind)) return changes_.handle_answer(now, from, message);
  if (Consensus::is_answer(message.kind)) return consensus_.handle(now, 0, from, message);
  switch (message.kind) {
    case MessageKind::kHeartbeatAnswer: {
      const size_t cut_off = reachability_.cut_off_count();
      const Handled handled = take_heartbeat_answer(now, from, message);
      if (reachability_.cut_off_count() > cut_off) make_view();
      return handled;
    }
    case MessageKind::kLeads:
      return consensus_.handle(now, 0, from, message);
    case MessageKind::kAddresses:
      if (!addresses_.take(message.body)) return Handled::kBroken;
      make_view();
      return Handled::kDone;
    default: {
      const Handled handled = take_repair_answer(now, from, message, repairs_.anti_entropy);
      if (repairs_.anti_entropy.has_pulled()) advance_fill(now);
      return handled;
    }
  }
}

bool Steward::is_question(MessageKind kind) {
  return kind == MessageKind::kHeartbeat || kind == MessageKind::kRanges ||
         kind == MessageKind::kDigests || kind == MessageKind::kList ||
         kind == MessageKind::kPull || ChangeControl::is_question(kind) ||
         Consensus::is_question(kind);
}

Handled Steward::handle_question(Now now, LinkId link, NodeIndex from, const PeerMessage& message) {
  if (Consensus::is_question(message.kind)) return consensus_.handle(now, link, from, message);
  if (message.kind == MessageKind::kPull) return answer_held<Pull>(now, link, from, message);
  // A list that lacks a key says that there is none, which an uncommitted flush must not.
  if (message.kind == MessageKind::kList) return answer_held<ListKeys>(now, link, from, message);
  std::string* out = &outbox_.to_links[link];
  if (message.kind == MessageKind::kHeartbeat) return answer_heartbeat(now, from, message, out);
  if (ChangeControl::is_question(message.kind)) return changes_.handle_question(message, out);
  return answer_repair_question(now, from, message, repairs_.anti_entropy.responder(),
                                members_.reports, out);
}

template <class Question>
Handled Steward::answer_held(Now now, LinkId link, NodeIndex from, const PeerMessage& message) {
  Question asked;
  if (!read_body(message.body, &asked) || asked.slot >= kSlotCount) return Handled::kBroken;
  const HeldExports::Reading reading = exports_.begin({tokens_of(asked.slot)});
  std::string answer;
  const Handled handled = answer_repair_question(
      now, from, message, repairs_.anti_entropy.responder(), members_.reports, &answer);
  if (handled == Handled::kDone) exports_.send(link, reading, std::move(answer));
  return handled;
}

// No view may say that the peer is awaited, and publish a stamp that passes over its writes.
void Steward::note_presence(Now now, NodeIndex node) {
  const bool was_given_up = members_.absence.is_given_up(node);
  members_.absence.heard(now, node);
  if (!was_given_up) return;
  data_.count_awaited(store_.clock.clock());
  publish();
}

Handled Steward::take_heartbeat_answer(Now now, NodeIndex from, const PeerMessage& message) {
  FullHeartbeat answer;
  if (!answer.read(message.body)) return Handled::kBroken;
  if (levels_ != nullptr &&
      !(levels_->read.merge(answer.levels.read) && levels_->write.merge(answer.levels.write))) {
    return Handled::kBroken;
  }
  const Heartbeat& head = answer.head;
  admission_.met_data(in_ring_since_ms(answer.birth.stamp));
  if (admission_.would_flush_others() || members_.absence.is_outdated(now, from, head.sent_us)) {
    return Handled::kDone;
  }
  members_.absence.said(from, answer.missing);
  members_.detector.handle_answer(now, from, head);
  members_.reports.heard(from, head.stamp, head.complete, answer.known.stamp);
  primacy_.heard(from, head, answer.primary);
  reachability_.heard_cut_off(now, answer.cut_off);
  // A clock that is too far ahead is not followed; the detector measures by how much.
  (void)store_.clock.observe(head.stamp);
  members_.reports.heard(from, answer.standing);
  if (!is_of_known_epoch(from, answer.standing)) return Handled::kDone;
  if (!data_.heard(now, from, answer, store_.clock.clock())) return Handled::kDone;
  repairs_.allow_pulls_from(from);
  data_.rate_donor(from);
  repairs_.note_supply(from);
  if (repairs_.fill.defers(from)) advance_fill(now);
  return Handled::kDone;
}

Handled Steward::answer_heartbeat(Now now, NodeIndex from, const PeerMessage& message,
                                  std::string* out) {
  FullHeartbeat heartbeat;
  if (!heartbeat.read(message.body)) return Handled::kBroken;
  note_presence(now, from);
  members_.detector.asked(now, from);
  pace_.heard(from, heartbeat.pace);
  reachability_.heard_unreached(now, from, std::move(heartbeat.unreached));
  primacy_.set_sparse(from, heartbeat.pace.is_sparse);
  if (heartbeat.pace.has_news && members_.detector.is_linked(from)) {
    send_heartbeat(now, from, /*is_urgent=*/false);
  }
  if (heartbeat.primary.is_urgent) primacy_.hurry(Primacy::Hurry::kForPeer);
  if (is_of_known_epoch(from, heartbeat.standing))
    data_.called(now, from, heartbeat, store_.clock.clock());
  Heartbeat& head = heartbeat.head;
  (void)store_.clock.observe(head.stamp);
  head.unix_ms = now.unix_ms;
  write_heartbeat(MessageKind::kHeartbeatAnswer, message.id, from, head, out);
  addresses_.tell(from, /*is_brief=*/pace_.is_sparse(from), out);
  if (members_.detector.is_overdue(from)) consensus_.answer_with_leads(out);
  return Handled::kDone;
}

void Steward::write_heartbeat(MessageKind kind, uint64_t id, NodeIndex to, const Heartbeat& head,
                              std::string* out, bool is_urgent, Pace pace) {
  const Completeness& completeness = data_.completeness;
  FullHeartbeat own{
      .head = head,
      .missing = members_.absence.missing(),
      // A horizon says that its node has everything that is alive up to there.
      .horizons = purge_.is_erasing() ? Horizons{{{self_, 0}}} : completeness.horizons_for(to),
      .birth = {completeness.born()},
      .until = {completeness.sound_until()},
      .known = {claims_.known_near()},
      .gaps = view_->gaps,
      .levels = {},
      .primary = primacy_.report_for(to),
      .standing = progress_.standing(),
      .pace = pace};
  own.primary.is_urgent = is_urgent;
  if (kind == MessageKind::kHeartbeat) {
    own.unreached = reachability_.tell_unreached(to);
  } else {
    own.cut_off = reachability_.cut_off_from(to);
  }
  if (levels_ != nullptr) own.levels = {levels_->read.change(), levels_->write.change()};
  own.head.stamp = store_.clock.clock();
  own.head.state = static_cast<uint8_t>(own_state());
  own.head.complete = clocks_.is_far_ahead() ? 0 : completeness.complete();
  own.head.sound = completeness.sound();
  own.head.horizon = Completeness::largest(own.horizons);
  own.write(kind, id, topology_.same_dc(to, self_) && topology_.overlap(self_, to), out);
}

void Steward::send_heartbeat(Now now, NodeIndex to, bool is_urgent) {
  const Heartbeat head = members_.detector.heartbeat(now, to);
  primacy_.asked(to, head.number);
  write_heartbeat(MessageKind::kHeartbeat, 0, to, head, &outbox_.to_nodes[to], is_urgent,
                  pace_.take_pace(to));
  consensus_.tell_leads(to);
}

void Steward::tell_news(Now now) {
  for (const NodeIndex node : pace_.take_uninformed()) {
    if (members_.detector.is_linked(node)) send_heartbeat(now, node, /*is_urgent=*/false);
  }
}

void Steward::hurry(Now now) {
  const Primacy::Hurry why = primacy_.take_hurry(now);
  if (why == Primacy::Hurry::kNone) return;
  // The view comes first: a claim needs the answer to a later heartbeat.
  make_view(/*wants_marks=*/true);
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (topology_.same_dc(node, self_) && members_.detector.is_linked(node) &&
        !members_.is_down(node) && !pace_.is_sparse(node)) {
      send_heartbeat(now, node, why == Primacy::Hurry::kForRequests);
    }
  }
}

void Steward::handle_timeout(Now now) {
  if (now.mono_us >= members_.detector.next_timeout()) look_at_all(now);
  if (changes_.has_news()) install(now, changes_.take_news());
  if (now.mono_us >= next_cleaning_us_) look_at_progress(now);
  hurry(now);
  tell_news(now);
  repairs_.anti_entropy.handle_timeout(now);
}

int64_t Steward::next_timeout() const {
  if (changes_.has_news() || pace_.has_news()) return 0;
  return std::min({members_.detector.next_timeout(), repairs_.anti_entropy.next_timeout(),
                   primacy_.next_hurry_us(), consensus_.next_timeout(), next_cleaning_us_});
}

std::vector<Consensus::Committed> Steward::advance(Now now) {
  std::vector<Consensus::Committed> committed =
      consensus_.advance(now, {.is_filled = data_.bootstrap.is_filled() && !purge_.is_active(),
                               .is_drained = progress_.report().is_drained,
                               .is_idle = std::ranges::min(yielded_to_) == resignations_});
  exports_.release();
  if (consensus_.has_news()) make_view();
  return committed;
}

void Steward::look_at_all(Now now) {
  members_.detector.handle_timeout(now);
  reachability_.look(now);
  pace_.set_time(now);
  primacy_.set_time(now);
  handoff_.set_time(now);
  // Watermarks advance with time even when nothing is written.
  (void)store_.clock.observe(first_stamp_of(now.unix_ms));
  look_at_clocks(now);
  members_.look_at_absent(now, store_.traits.is_crowded());
  for (const NodeIndex node : members_.absence.missing().nodes) {
    data_.gaps.misses_node();
    if (topology_.same_dc(node, self_) && topology_.overlap(self_, node))
      data_.gaps.misses_replica(terms_of_leaders(view_, self_));
  }
  if (consensus_.is_sound()) data_.gaps.logs_are_sound();
  data_.count_awaited(store_.clock.clock());
  look_at_admission(now);
  look_at_peers(now);
  for (const NodeIndex node : topology_.node(self_).sharers) {
    consensus_.note_trust(now, node, data_.completeness.trusts(node));
  }
  if (logs_.take_unlogged()) data_.completeness.note_unlogged(store_.clock.clock());
  if (purge_if_stale(now)) {
    data_.bootstrap.handle_timeout(now);
    repairs_.allow_pulls();
  }
  if (data_.bootstrap.is_filled()) repairs_.anti_entropy.take_hints(false);
  publish();
  data_.frontier.handle_timeout(now, store_.clock.clock(), claims_.published(),
                                members_.absence.awaits_majority());
  data_.completeness.set_horizon(data_.frontier.horizon(), data_.frontier.known_by_all());
  renew_actor_lease();
  repairs_.demand_pulls(now);
  look_at_progress(now);
  changes_.look(now);
  make_view();
}

void Steward::look_at_progress(Now now) {
  // Only until it has been ready once: later writes must not hold up the change.
  const bool is_indexing = are_indexes_behind_ && topology_.phase() == ChangePhase::kCopy &&
                           topology_.node(self_).is_involved && !progress_.report().is_ready;
  progress_.look(
      {.has_data = data_.bootstrap.is_filled() && repairs_.fill.is_done() && !is_indexing &&
                   (topology_.phase() != ChangePhase::kSwitch || consensus_.is_settled()),
       .published = claims_.published(),
       .copied = repairs_.fill.counts()});
  // Keys are erased in many short steps, between which clients are served.
  const bool goes_on =
      progress_.is_cleaning() && progress_.report().is_drained && !topology_.is_gone(self_);
  next_cleaning_us_ = goes_on ? now.mono_us + kMicrosPerMs : kNever;
}

void Steward::advance_fill(Now now) {
  if (!repairs_.advance_fill()) return;
  look_at_progress(now);
  // The barrier waits for a mark of each stream.
  primacy_.hurry(Primacy::Hurry::kForRequests);
}

void Steward::look_at_clocks(Now now) {
  clocks_.look(now, own_state(), store_.clock.clock());
  if (!clocks_.is_fenced()) return;
  // Otherwise no node would drop a tombstone until the others had reached this node's time.
  if (const std::optional<Stamp> clock = clocks_.latest_peer_clock(now)) {
    data_.frontier.peers_are_at(*clock);
  }
}

void Steward::look_at_admission(Now now) {
  const bool is_in_ring = data_.bootstrap.is_filled() || members_.has_serving_peer();
  const Admission::Delay delay = admission_.look(now, is_in_ring);
  if (delay.is_postponed) data_.bootstrap.postpone(now);
  if (delay.is_kept_out) data_.bootstrap.keep_out(now);
}

void Steward::look_at_peers(Now now) {
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    if (node == self_) continue;
    data_.forget_if_gone(node);
    data_.rate_donor(node);
    repairs_.note_supply(node);
    members_.detector.set_slow(node, pace_.is_slow(node));
    const bool has_news = members_.detector.is_linked(node) && reachability_.has_news_for(node);
    if (has_news || members_.detector.is_due(now, node)) {
      send_heartbeat(now, node, /*is_urgent=*/false);
    }
  }
}

bool Steward::purge_if_stale(Now now) {
  purge_.look(now);
  if (!purge_.is_active()) return true;
  repairs_.allow_pulls();  // None, from now on.
  consensus_.lose_keys();
  if (!purge_.advance(now, /*may_erase=*/!admission_.would_flush_others())) return false;
  repairs_.discard_pulled();
  return true;
}

void Steward::renew_actor_lease() {
  const Stamp clock = store_.clock.clock();
  const Stamp born = data_.completeness.born();
  const auto [earliest, latest] = data_.frontier.watermark_range(clock);
  const Stamp until =
      actor_lease_.look({clock, earliest, latest, data_.frontier.known_by_all(), born});
  if (until != 0) store_.lineage.lease_actor(born, until);
}

void Steward::wish(NodeState state) {
  own_state_.wish(state);
  if (state == NodeState::kNormal) clocks_.overrule();
  make_view();
}

void Steward::note_indexes(bool are_behind, bool are_awaited) {
  are_indexes_behind_ = are_behind;
  if (std::exchange(awaits_indexes_, are_awaited) != are_awaited) make_view();
}

void Steward::refuse_writes(bool refuses) {
  // The disk is tried again and again, and a new view costs all lanes something.
  if (own_state_.refuse_writes(refuses)) make_view();
}

NodeState Steward::own_state() const {
  return own_state_.decide({.is_displaced = admission_.is_displaced(),
                            .is_filled = data_.bootstrap.is_filled(),
                            .is_refilling = data_.bootstrap.is_refilling(),
                            .is_fenced = clocks_.is_fenced(),
                            .is_far_ahead = clocks_.is_far_ahead(),
                            .is_far_behind = clocks_.is_far_behind()});
}

void Steward::publish() {
  claims_.publish(repairs_.restoration.limit_claims(claims_.received()));
}

void Steward::make_view(bool wants_marks) {
  Completeness& completeness = data_.completeness;
  if (data_.bootstrap.is_filled()) completeness.serves(store_.clock.clock());
  if (view_ != nullptr && view_->epoch == shared_topology_)
    members_.reports.note_survivals(*view_, members_.absence);
  claims_.keep_horizon();
  auto view = std::make_shared<View>();
  view->epoch = shared_topology_;
  view->nodes.reserve(topology_.nodes().size());
  for (NodeIndex node = 0; node < topology_.nodes().size(); ++node) {
    View::NodeView& seen = view->nodes.emplace_back(members_.view_of(node));
    if (completeness.trusts(node)) continue;
    seen.state = data_.state_of(node);
    seen.untold_horizon = Completeness::largest(completeness.horizons_for(node));
  }
  view->nodes[self_].state = own_state();
  view->nodes[self_].complete = completeness.complete();
  // A copy that is set aside must not outlast the tombstones of what it has.
  const bool needs_tombstones =
      repairs_.restoration.needs_tombstones() || consensus_.has_dirty_keys();
  view->published = needs_tombstones ? 0 : claims_.published();
  view->horizon = data_.frontier.droppable();
  view->received = claims_.received();
  view->passed_over = claims_.passed_over();
  view->born = completeness.born();
  view->sound = completeness.sound_until();
  view->gaps = data_.gaps.list();
  view->addresses = addresses_.shared();
  view->lacks_data = claims_.lacks_data();
  view->is_superseded = admission_.is_superseded();
  view->has_wrong_list = admission_.has_wrong_list();
  view->would_flush_others = admission_.would_flush_others();
  view->takes_hints = repairs_.anti_entropy.takes_hints();
  view->wants_marks = wants_marks;
  handoff_.decide(view.get());
  if (view->awaits_handoff && !view->is_handoff_late) primacy_.hurry(Primacy::Hurry::kForRequests);
  // A node that awaits its indexes stands aside like one that is late, while others run its keys.
  const bool stands_aside = awaits_indexes_ && !primacy_.is_candidate() && view_ != nullptr &&
                            has_primaries_for(*view_, self_);
  const bool is_late = std::exchange(view->is_handoff_late, view->is_handoff_late || stands_aside);
  primacy_.decide(view.get());
  view->is_handoff_late = is_late;
  const bool may_lead =
      own_state() == NodeState::kNormal && !view->is_handoff_late && !awaits_indexes_;
  const uint16_t rank = LogLinks::rank_of(primacy_.own_rank(), reachability_.cut_off_count());
  if (consensus_.decide(view.get(), may_lead ? rank : LogLinks::kNoRank)) ++resignations_;
  view->resignations = resignations_;
  pace_.note_own({own_state(), primacy_.is_candidate(),
                  levels_ != nullptr ? levels_->read.change() : 0,
                  levels_ != nullptr ? levels_->write.change() : 0});
  view_ = std::move(view);
  outbox_.notes.emplace_back(ViewChanged{view_});
}

std::string Steward::describe() const {
  const bool waits = purge_.awaits_absent();
  const std::string epoch = "epoch " + std::to_string(topology_.epoch()) + " " +
                            std::string(phase_name(topology_.phase())) + "\n";
  return "state " + std::string(node_state_name(own_state())) +
         (admission_.is_superseded() ? ", another process has taken its place\n" : "\n") +
         (waits ? "stale, keeps its data until absent nodes are back or forgotten\n" : "") +
         members_.detector.describe() + data_.completeness.describe() + data_.gaps.describe() +
         data_.frontier.describe() + repairs_.anti_entropy.describe() + data_.bootstrap.describe() +
         consensus_.describe() + epoch;
}

}  // namespace dyno
