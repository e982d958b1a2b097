// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/key_comparer.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// Marks the questions for whole states. Earlier answers may build on a value that this node has
// lost. Ids leave this bit free.
constexpr uint64_t kAsksAll = uint64_t{1} << 63;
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
  return op.compare.has_asked_all ? kAsksAll : 0;
}

Stamp stamp_at(const Latest& latest, size_t index) {
  return index < latest.stamps.size() ? latest.stamps[index] : 0;
}

}  // namespace

// --- Questions ----------------------------------------------------------------------------------

std::vector<size_t> KeyComparer::asked_keys(const Operation& op) const {
  std::vector<size_t> indexes;
  for (size_t i = 0; i < op.tokens.size(); ++i) {
    if (replicas_.topology().holds(op.pull.source, op.tokens[i])) indexes.push_back(i);
  }
  return indexes;
}

void KeyComparer::ask(const Operation& op) {
  const NodeIndex node = op.pull.source;
  // The operation is told of that.
  if (!replicas_.link(node).is_up) return;
  // Only a version with tombstones tells which place in the history of a large key a node has
  // reached, and keeps data that arrives late from counting as new.
  Compare body{.tombstones = true};
  Had had;
  bool has_places = false;
  store_.expect_keys(op.request.keys);
  for (const size_t index : asked_keys(op)) {
    const RequestKey& key = op.request.keys[index];
    const Version version = store_.version(key, body.tombstones);
    body.keys.push_back({{key.db, key.name}, version.low, version.high});
    HistoryPlace place = op.compare.needs_all ? HistoryPlace{} : store_.had_from(node, key);
    if (op.pull.catches_up && (place.is_waiting() || op.compare.is_postponed)) place = {};
    had.places.push_back(place);
    has_places |= place != HistoryPlace{};
  }
  std::string extensions;
  if (has_places) append_extension(kHadTag, had, &extensions);
  if (has_places || op.pull.catches_up) {
    const bool has_older = op.pull.catches_up && store_.may_await(op.request.keys.front());
    Received received{true, has_older ? replicas_.view().received : 0,
                      replicas_.view().passed_over};
    if (has_older && is_planted(PlantedFault::kClaimsAllWrites)) received.since = clock_.clock();
    append_extension(kReceivedTag, received, &extensions);
  }
  body.extensions = extensions;
  write_message(MessageKind::kCompare, op.id | round_of(op), body, &outbox_.to_nodes[node]);
}

void KeyComparer::ask_again_at(Operation& op, int64_t at_us) {
  op.compare.again_us = at_us;
  operations_.wake_at(op, at_us);
}

bool KeyComparer::do_streams_keep_up(int64_t lag_us) const {
  const auto is_there = [this](NodeIndex node) {
    const View::NodeView& seen = replicas_.view().nodes[node];
    return !seen.is_awaited || (replicas_.link(node).is_up && seen.state != NodeState::kDown);
  };
  return stamp_ms(clock_.clock()) - stamp_ms(replicas_.view().received) < lag_us / kMicrosPerMs &&
         std::ranges::all_of(replicas_.own().sharers, is_there);
}

// After a while the whole keys are pulled, once for all requests that wait for that, unless the
// streams bring them in time.
std::vector<RequestKey> KeyComparer::ask_again(Now now, Operation& op) {
  op.compare.again_us = kNever;
  const int64_t waited_us = now.mono_us - op.asked_us;
  const int64_t patience_us = std::min((op.request.deadline_us - op.asked_us) / kPatienceShare,
                                       operations_.patience_max_us());
  const bool is_late = waited_us > patience_us;
  const bool awaits =
      !op.compare.postponed.empty() && do_streams_keep_up(std::min(patience_us, kLagUs));
  std::vector<RequestKey> pulled;
  for (const size_t index : std::exchange(op.compare.later, {})) {
    const RequestKey& key = op.request.keys[index];
    op.compare.is_postponed = true;
    const auto first =
        std::ranges::find(op.compare.postponed, index, &CompareState::Postponed::index);
    if (awaits && first != op.compare.postponed.end() && first->stamp != 0) continue;
    if (is_late || (waited_us > kPatienceUs && !store_.is_cold(key))) pulled.push_back(key);
  }
  ++counts_.asked_again;
  ask(op);
  return pulled;
}

// --- Answers ------------------------------------------------------------------------------------

Operation* KeyComparer::asker_of(NodeIndex from, uint64_t id) {
  Operation* op = operations_.find(id & ~kAsksAll);
  const bool is_owed = op != nullptr && round_of(*op) == (id & kAsksAll) &&
                       op->phase() == Operation::Phase::kPulling && op->pull.source == from;
  return is_owed ? op : nullptr;
}

// Replicas of a key that is written all the time may never have the same version, and drop their
// tombstones at different times. But what the other node had is made of writes up to some stamp,
// which the streams bring within moments. Later answers name later stamps, so the first one stays.
bool KeyComparer::has_arrived(Operation& op, const CompareState::Postponed& told) {
  const RequestKey& key = op.request.keys[told.index];
  auto first = std::ranges::find(op.compare.postponed, told.index, &CompareState::Postponed::index);
  if (first == op.compare.postponed.end()) first = op.compare.postponed.insert(first, told);
  if (first->place.history != told.place.history) *first = told;
  // A pull may have brought it, too.
  if (store_.had_from(op.pull.source, key).reaches(first->place)) return true;
  if (first->stamp == 0) first->stamp = told.stamp;
  if (first->stamp == 0 || op.compare.losses != store_.losses() || !store_.may_await(key)) {
    first->stamp = 0;
    return false;
  }
  if (replicas_.view().received < first->stamp && !is_planted(PlantedFault::kNothingAwaited))
    return false;
  (void)store_.apply_rest(key, op.pull.source, first->place, op.compare.losses, /*frames=*/{});
  ++counts_.awaited;
  return true;
}

Handled KeyComparer::merge(Now now, Operation& op, const CompareAnswer& answer) {
  const bool is_late = now.mono_us - op.asked_us > operations_.answer_max_us();
  if (is_late && !is_planted(PlantedFault::kLateAnswers)) return Handled::kBroken;
  const NodeIndex from = op.pull.source;
  const std::vector<size_t> indexes = asked_keys(op);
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
  op.compare.later.clear();
  for (size_t i = 0; i < indexes.size(); ++i) {
    const KeyAnswer& state = answer.keys[i];
    const HistoryPlace place = places.places[i];
    const Version version{state.low, state.high};
    const RequestKey& key = op.request.keys[indexes[i]];
    if (place.is_postponed()) {
      const bool has_all = store_.has_had(key, from, place, version) ||
                           has_arrived(op, {indexes[i], place.if_told(), stamp_at(awaited, i)});
      if (!has_all) op.compare.later.push_back(indexes[i]);
      continue;
    }
    std::string_view frames = state.state;
    std::string with_flush;
    if (const Stamp stamp = stamp_at(flushed, i); stamp != 0 && stamp > store_.flushed(key)) {
      frames = with_flush = std::string(frames) + store_.flush_frame(key, stamp);
    }
    const bool tells = !frames.empty() || place.is_somewhere();
    if (!tells || is_planted(PlantedFault::kStaleCompare)) continue;
    const MergeStore::Applied applied =
        store_.apply_rest(key, from, place, op.compare.losses, frames);
    const MergeStore::Refusal refusal = applied.refusal;
    if (refusal == MergeStore::Refusal::kNotYet) {
      const size_t end = std::min(indexes.size(), i + kStatesAskedAhead);
      for (size_t next = i + 1; next < end; ++next)
        store_.ask_ahead_for_rest(answer.keys[next].state);
      return Handled::kNotYet;
    }
    if (refusal != MergeStore::Refusal::kNone) return Handled::kBroken;
    // Only the first merge tells of a loss, which may be that of another answer, or of a stream.
    const bool may_lack_base = place.is_somewhere() && !frames.empty() &&
                               !op.compare.has_asked_all && op.compare.losses != store_.losses() &&
                               !store_.had_from(from, key).is_somewhere();
    if (!applied.to_pull.empty() || may_lack_base) {
      op.compare.needs_all = true;
      op.compare.later.push_back(indexes[i]);
    }
    if (!frames.empty()) ++(place.is_somewhere() ? counts_.parts_merged : counts_.states_merged);
  }
  return Handled::kDone;
}

}  // namespace dyno
