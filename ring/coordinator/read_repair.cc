// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/read_repair.h"

#include <algorithm>
#include <limits>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// No key has this version.
constexpr Version kNoVersion{std::numeric_limits<uint64_t>::max(),
                             std::numeric_limits<uint64_t>::max()};
// Marks the questions of a read that asks again. Answers to its first questions that are still to
// come say nothing about what has changed since, and may be older than `asked_us` tells. Ids leave
// this bit free.
constexpr uint64_t kAsksAgain = uint64_t{1} << 63;
// Likewise for one that counts in the window of comparisons.
constexpr uint64_t kIsForRead = kAsksAgain >> 1;
// Marks those by which a write is confirmed. Answers from before it ran have waited for no disk.
constexpr uint64_t kConfirms = kIsForRead >> 1;
// Marks those for whole states. Earlier answers may build on a value that this node has lost.
constexpr uint64_t kAsksAll = kConfirms >> 1;
// If a node cannot tell what has changed in a large key within kPatienceUs or a third of the
// request's time, the whole key is pulled. For a value on disk only the third counts: reading all
// of it may take longer than the request has, and holds up the link.
constexpr int64_t kPatienceUs = 60 * kMicrosPerMs;
constexpr int64_t kPatienceShare = 3;
// Streams that lag by more are not waited for, however much time the request has.
constexpr int64_t kLagUs = 1000 * kMicrosPerMs;
// When a state needs a value from disk, so many of the following ones have theirs read ahead.
constexpr size_t kStatesAskedAhead = 512;

uint64_t round_of(const Operation& op) {
  return (op.compare.asks_whole ? kAsksAgain : 0) | (op.is_confirming() ? kConfirms : 0) |
         (op.compare.has_asked_all ? kAsksAll : 0);
}

Stamp stamp_at(const Latest& latest, size_t index) {
  return index < latest.stamps.size() ? latest.stamps[index] : 0;
}

bool compares_for_read(const Operation& op) {
  return op.phase() == Operation::Phase::kComparing && op.kind() == Operation::Kind::kRead;
}

}  // namespace

ReadRepair::ReadRepair(size_t slow_state_bytes, const ReplicaSelector& replicas,
                       OperationTable& operations, Store& store, Outbox& outbox,
                       CoordinatorCounts& counts)
    : slow_state_bytes_(slow_state_bytes),
      replicas_(replicas),
      operations_(operations),
      store_(store),
      outbox_(outbox),
      counts_(counts),
      windows_(replicas.topology().nodes().size(), {CompareWindow(slow_state_bytes)}) {}

void ReadRepair::follow() {
  windows_.resize(replicas_.topology().nodes().size(), {CompareWindow(slow_state_bytes_)});
}

// --- Questions ----------------------------------------------------------------------------------

void ReadRepair::ask(Now now, const Operation& op, NodeIndex node) {
  // The operation is told of that. The window would wait for the answer for ever.
  if (!replicas_.link(node).is_up) return;
  if (!compares_for_read(op)) return write_question(op.id, op, node);
  auto& [window, deferred] = windows_[node];
  while (!deferred.empty() && !operations_.contains(deferred.front())) deferred.pop_front();
  if (!window.has_room()) {
    ++counts_.deferred;
    return deferred.push_back(op.id);
  }
  window.note_question(now);
  write_question(op.id | kIsForRead, op, node);
}

void ReadRepair::write_question(uint64_t id, const Operation& op, NodeIndex node) {
  Compare body;
  Had had;
  Latest latest;
  bool has_places = false;
  body.keys.reserve(op.tokens.size());
  had.places.reserve(op.tokens.size());
  store_.expect_keys(op.request.keys);
  for (size_t index : op.keys_at(replicas_, node)) {
    const RequestKey& key = op.request.keys[index];
    if (!op.confirm.latest.empty()) {
      body.keys.push_back(
          {{key.db, key.name}, op.confirm.shown[index].low, op.confirm.shown[index].high});
      latest.stamps.push_back(op.confirm.latest[index]);
      continue;
    }
    Version version =
        op.compare.asks_whole ? kNoVersion : store_.version(key, op.compares_tombstones());
    body.keys.push_back({{key.db, key.name}, version.low, version.high});
    HistoryPlace place = op.compare.needs_all ? HistoryPlace{} : store_.had_from(node, key);
    if (op.pull.catches_up && (place.is_waiting() || op.compare.is_postponed)) place = {};
    had.places.push_back(place);
    has_places |= place != HistoryPlace{};
  }
  body.tombstones = op.compares_tombstones();
  std::string extensions;
  if (has_places) append_extension(kHadTag, had, &extensions);
  if (!latest.stamps.empty()) append_extension(kLatestTag, latest, &extensions);
  if (has_places || op.pull.catches_up) {
    const bool has_older = op.pull.catches_up && store_.may_await(op.request.keys.front());
    Received received{true, has_older ? replicas_.view().received : 0,
                      replicas_.view().passed_over};
    if (has_older && is_planted(PlantedFault::kClaimsAllWrites)) received.since = store_.clock();
    append_extension(kReceivedTag, received, &extensions);
  }
  Reserve reserve{op.asked_us, static_cast<uint32_t>(op.write.permit.reserves_us / kMicrosPerMs)};
  Since since{op.write.permit.rank.since_ms};
  if (op.is_reserving()) {
    append_extension(kReserveTag, reserve, &extensions);
    append_extension(kSinceTag, since, &extensions);
  }
  body.extensions = extensions;
  write_message(MessageKind::kCompare, id | round_of(op), body, &outbox_.to_nodes[node]);
}

void ReadRepair::ask_more(Now now, Operation& op, bool all) {
  const Topology& topology = op.tally.rules(replicas_).topology;
  // Which racks are enough for both layouts is not worth finding out.
  all |= topology.phase() == ChangePhase::kJoint;
  const Quorum& quorum = op.tally.quorum();
  const std::span<const RackTally::Rack> racks = op.tally.racks();
  for (uint16_t dc = 0; dc < topology.dcs().size(); ++dc) {
    const auto is_open = [&](RackNumber rack) {
      return topology.rack(rack).dc_index == dc && !quorum.is_failed(rack);
    };
    size_t lacking = quorum.lacking_in(dc);
    for (const auto& [rack, is_asked] : racks) {
      if (is_asked && is_open(rack) && !quorum.is_done(rack) && lacking > 0) --lacking;
    }
    // Starts with a different rack for each slot, to spread the load. Fenced nodes may
    // have a disk that hangs, and are left for a second turn.
    for (size_t i = 0; i < 2 * racks.size() && (lacking > 0 || all); ++i) {
      const RackTally::Rack rack = racks[(i + slot_of(op.tokens.front())) % racks.size()];
      if (rack.is_asked || !is_open(rack.number)) continue;
      const auto is_ailing = [&](const RackTally::Owed& owed) {
        return owed.rack == rack.number &&
               replicas_.view().nodes[owed.node].state == NodeState::kFenced;
      };
      if (i < racks.size() && std::ranges::any_of(op.tally.owed(), is_ailing)) continue;
      op.tally.note_asked(rack.number);
      if (lacking > 0) --lacking;
      for (const RackTally::Owed& owed : op.tally.owed()) {
        if (owed.rack == rack.number) ask(now, op, owed.node);
      }
    }
  }
}

void ReadRepair::ask_again_at(Operation& op, int64_t at_us) {
  op.compare.again_us = at_us;
  operations_.wake_at(op, at_us);
}

bool ReadRepair::do_streams_keep_up(int64_t lag_us) const {
  const auto is_there = [this](NodeIndex node) {
    const View::NodeView& seen = replicas_.view().nodes[node];
    return !seen.is_awaited || (replicas_.link(node).is_up && seen.state != NodeState::kDown);
  };
  return stamp_ms(store_.clock()) - stamp_ms(replicas_.view().received) < lag_us / kMicrosPerMs &&
         std::ranges::all_of(replicas_.own().sharers, is_there);
}

// After a while the whole keys are pulled, once for all requests that wait for that, unless the
// streams bring them in time.
std::vector<std::pair<NodeIndex, RequestKey>> ReadRepair::ask_again(Now now, Operation& op) {
  op.compare.again_us = kNever;
  const int64_t waited_us = now.mono_us - op.asked_us;
  const int64_t patience_us = std::min((op.request.deadline_us - op.asked_us) / kPatienceShare,
                                       operations_.patience_max_us());
  const bool is_late = waited_us > patience_us;
  const bool awaits =
      !op.compare.postponed.empty() && do_streams_keep_up(std::min(patience_us, kLagUs));
  std::vector<std::pair<NodeIndex, RequestKey>> pulled;
  std::vector<NodeIndex> nodes;
  for (const auto& [node, index] : std::exchange(op.compare.later, {})) {
    if (nodes.empty() || nodes.back() != node) nodes.push_back(node);
    if (index == CompareState::kNoKey) continue;
    const RequestKey& key = op.request.keys[index];
    op.compare.is_postponed = true;
    const auto first = op.compare.find_postponed(node, index);
    if (awaits && first != op.compare.postponed.end() && first->stamp != 0) continue;
    if (is_late || (waited_us > kPatienceUs && !store_.is_cold(key)))
      pulled.emplace_back(node, key);
  }
  counts_.asked_again += nodes.size();
  for (const NodeIndex node : nodes) ask(now, op, node);
  return pulled;
}

// --- Answers ------------------------------------------------------------------------------------

Operation* ReadRepair::asker_of(NodeIndex from, uint64_t id) {
  const uint64_t round = id & (kAsksAgain | kConfirms | kAsksAll);
  Operation* op = operations_.find(id & ~(round | kIsForRead));
  if (op == nullptr || round_of(*op) != round) return nullptr;
  const bool is_owed = op->phase() == Operation::Phase::kComparing ||
                       (op->phase() == Operation::Phase::kPulling && op->pull.source == from);
  return is_owed ? op : nullptr;
}

Handled ReadRepair::merge(Now now, Operation& op, NodeIndex from, const CompareAnswer& answer,
                          Reported* reported) {
  const bool is_late = now.mono_us - op.asked_us > operations_.answer_max_us() &&
                       !is_planted(PlantedFault::kLateAnswers);
  return is_late ? Handled::kBroken : merge_states(op, from, answer, reported);
}

// Replicas of a key that is written all the time may never have the same version, and drop their
// tombstones at different times. But what the other node had is made of writes up to some stamp,
// which the streams bring within moments. Later answers name later stamps, so the first one stays.
bool ReadRepair::has_arrived(Operation& op, const CompareState::Postponed& told) {
  const RequestKey& key = op.request.keys[told.index];
  auto first = op.compare.find_postponed(told.node, told.index);
  if (first == op.compare.postponed.end()) first = op.compare.postponed.insert(first, told);
  if (first->place.history != told.place.history) *first = told;
  // A pull may have brought it, too.
  if (store_.had_from(told.node, key).reaches(first->place)) return true;
  if (first->stamp == 0) first->stamp = told.stamp;
  if (first->stamp == 0 || op.compare.losses != store_.losses() || !store_.may_await(key)) {
    first->stamp = 0;
    return false;
  }
  if (replicas_.view().received < first->stamp && !is_planted(PlantedFault::kNothingAwaited))
    return false;
  (void)store_.apply_rest(key, first->node, first->place, op.compare.losses, /*frames=*/{});
  ++counts_.awaited;
  return true;
}

Handled ReadRepair::merge_states(Operation& op, NodeIndex from, const CompareAnswer& answer,
                                 Reported* reported) {
  const std::vector<size_t> indexes = op.keys_at(replicas_, from);
  Places places;
  Latest awaited;
  Latest flushed;
  Forgotten forgotten;
  const bool is_good = answer.keys.size() == indexes.size() &&
                       read_extension(answer.extensions, kForgottenTag, &forgotten) &&
                       read_extension(answer.extensions, kAwaitTag, &awaited) &&
                       read_extension(answer.extensions, kFlushedTag, &flushed) &&
                       read_extension(answer.extensions, kPlacesTag, &places);
  if (!is_good || forgotten.horizon > replicas_.view().sound) return Handled::kBroken;
  places.places.resize(indexes.size());
  reported->versions.reserve(indexes.size());
  reported->equal.reserve(indexes.size());
  std::erase_if(op.compare.later, [from](const auto& each) { return each.first == from; });
  for (size_t i = 0; i < indexes.size(); ++i) {
    const KeyAnswer& state = answer.keys[i];
    const HistoryPlace place = places.places[i];
    const Version version{state.low, state.high};
    const RequestKey& key = op.request.keys[indexes[i]];
    reported->versions.push_back(version);
    if (place.is_postponed()) {
      const bool has_all =
          store_.has_had(key, from, place, version) ||
          has_arrived(op, {from, indexes[i], place.if_told(), stamp_at(awaited, i)});
      if (!has_all) op.compare.later.emplace_back(from, indexes[i]);
      continue;
    }
    std::string_view frames = state.state;
    std::string with_flush;
    if (const Stamp stamp = stamp_at(flushed, i); stamp != 0 && stamp > store_.flushed(key)) {
      frames = with_flush = std::string(frames) + store_.flush_frame(key, stamp);
    }
    if (frames.empty()) reported->equal.emplace_back(indexes[i], version);
    const bool tells = !frames.empty() || place.is_somewhere();
    if (!tells || is_planted(PlantedFault::kStaleCompare)) continue;
    const Store::Applied applied = store_.apply_rest(key, from, place, op.compare.losses, frames);
    const Store::Refusal refusal = applied.refusal;
    if (refusal == Store::Refusal::kNotYet) {
      const size_t end = std::min(indexes.size(), i + kStatesAskedAhead);
      for (size_t next = i + 1; next < end; ++next) store_.ask_ahead(answer.keys[next].state);
      return Handled::kNotYet;
    }
    if (refusal != Store::Refusal::kNone) return Handled::kBroken;
    // Only the first merge tells of a loss, which may be that of another answer, or of a stream.
    const bool may_lack_base = place.is_somewhere() && !frames.empty() &&
                               !op.compare.has_asked_all && op.compare.losses != store_.losses() &&
                               !store_.had_from(from, key).is_somewhere();
    if (!applied.to_pull.empty() || may_lack_base) {
      op.compare.needs_all = true;
      op.compare.later.emplace_back(from, indexes[i]);
    }
    if (!frames.empty()) ++(place.is_somewhere() ? counts_.parts_merged : counts_.states_merged);
  }
  return Handled::kDone;
}

void ReadRepair::note_answer(Now now, NodeIndex from, uint64_t id, const CompareAnswer& answer) {
  if ((id & kIsForRead) == 0) return;
  size_t state_bytes = 0;
  for (const KeyAnswer& key : answer.keys) state_bytes += key.state.size();
  auto& [window, deferred] = windows_[from];
  window.note_answer(now, replicas_.view().nodes[from].round_trip_us, state_bytes);
  // The latest come first: those that have waited long would get their answers too late.
  while (!deferred.empty() && window.has_room()) {
    const Operation* op = operations_.find(deferred.back());
    deferred.pop_back();
    if (op != nullptr && compares_for_read(*op)) ask(now, *op, from);
  }
}

// --- Nodes that are behind ----------------------------------------------------------------------

bool ReadRepair::holds(const Operation& op, NodeIndex node, const std::vector<Version>& reported,
                       const std::vector<Version>& current) const {
  std::vector<size_t> indexes = op.keys_at(replicas_, node);
  for (size_t i = 0; i < indexes.size(); ++i) {
    const bool was_equal = op.is_confirming() && reported[i] == op.confirm.shown[indexes[i]];
    if (reported[i] != current[indexes[i]] && !was_equal) return false;
  }
  return true;
}

std::vector<Version> ReadRepair::versions_of(const Operation& op) const {
  std::vector<Version> current;
  current.reserve(op.request.keys.size());
  for (const RequestKey& key : op.request.keys) {
    current.push_back(store_.version(key, op.compares_tombstones()));
  }
  return current;
}

void ReadRepair::tell_to_pull(const Operation& op, NodeIndex node, bool is_awaited) {
  if (!replicas_.link(node).is_up) return;
  Hold body;
  for (const size_t index : op.keys_at(replicas_, node)) {
    const RequestKey& key = op.request.keys[index];
    // If no request waits, changes that the streams are about to bring need not be pulled.
    if (is_awaited || !store_.was_written_lately(key)) body.keys.push_back({key.db, key.name});
  }
  if (body.keys.empty()) return;
  ++counts_.racks_behind;
  write_message(MessageKind::kHold, is_awaited ? op.id : 0, body, &outbox_.to_nodes[node]);
}

}  // namespace dyno
