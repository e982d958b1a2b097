// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that asks another node for the versions of keys, answers such
// questions, and merges the states that come with the answers.
#include <algorithm>
#include <limits>

#include "protocol/contains.h"
#include "ring/coordinator/coordinator.h"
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
// When to ask a node again that would have to send all of a large key. Once both nodes have the
// same version for a moment, it can tell what changes from then on. If that takes longer than
// kPatienceUs or a third of the request's time, the whole key is pulled. For a value on disk only
// the third counts: reading all of it may take longer than the request has, and holds up the link.
constexpr int64_t kAgainUs = 20 * kMicrosPerMs;
constexpr int64_t kPatienceUs = 60 * kMicrosPerMs;
constexpr int64_t kPatienceShare = 3;
// Streams that lag by more are not waited for, however much time the request has.
constexpr int64_t kLagUs = 1000 * kMicrosPerMs;
// Of one answer. Leaves room for the rest of it.
constexpr size_t kStatesBytesMax = kBodyBytesMax / 4 * 3;
// When a state needs a value from disk, so many of the following ones have theirs read ahead.
constexpr size_t kStatesAskedAhead = 512;

uint64_t round_of(const auto& op) {
  return (op.asks_whole ? kAsksAgain : 0) | (op.is_confirming ? kConfirms : 0) |
         (op.has_asked_all ? kAsksAll : 0);
}

Stamp stamp_at(const Latest& latest, size_t index) {
  return index < latest.stamps.size() ? latest.stamps[index] : 0;
}

// The versions of the keys of a question, and the states of those that differ.
struct Differences {
  [[nodiscard]] Store::Exported gather(Store& store, const std::vector<RequestKey>& keys,
                                       const Compare& compare, const Had& had);
  void postpone(Store& store, const RequestKey& key, size_t index, bool tombstones);

  Stamp complete = 0;    // The asker has all flushes up to here.
  Received received;     // Unknown, if it passes over a node whose writes may be here.
  CompareAnswer answer;  // Points into `states`.
  Places reached;
  Latest awaited;                 // Empty unless some key has a stamp.
  Latest flushed;                 // Likewise.
  std::vector<size_t> differing;  // Indexes of keys.
  std::vector<std::string> states;
};

// Exports nothing while a value is missing, since that would be repeated with every try.
Store::Exported Differences::gather(Store& store, const std::vector<RequestKey>& keys,
                                    const Compare& compare, const Had& had) {
  answer.keys.reserve(keys.size());
  reached.places.reserve(keys.size());
  store.expect_keys(keys);
  bool lacks_values = false;
  for (size_t i = 0; i < keys.size(); ++i) {
    const Version known{compare.keys[i].low, compare.keys[i].high};
    auto [version, place] = store.compare(keys[i], known, compare.tombstones);
    if (version != known) {
      if (!place.is_somewhere()) place = had.places[i];
      differing.push_back(i);
      lacks_values |= store.lacks_rest(keys[i], place);
    }
    answer.keys.push_back({version.low, version.high, {}});
    reached.places.push_back(place);
  }
  if (lacks_values) return Store::Exported::kNotYet;
  states.reserve(differing.size());
  size_t bytes = 0;
  for (const size_t i : differing) {
    std::string& state = states.emplace_back();
    HistoryPlace& place = reached.places[i];
    Store::Exported exported = store.export_rest(keys[i], received.since, &place, &state);
    // The place that its version has shown is of no use, and the asker cannot wait for another.
    if (place.is_postponed() && had.places[i] == HistoryPlace{}) {
      place = {};
      exported = store.export_rest(keys[i], received.since, &place, &state);
    }
    if (exported != Store::Exported::kDone) return exported;
    if (place.is_postponed()) {
      postpone(store, keys[i], i, compare.tombstones);
      continue;
    }
    if (const Stamp stamp = store.flushed(keys[i]); stamp > complete) {
      flushed.stamps.resize(keys.size());
      flushed.stamps[i] = stamp;
    }
    bytes += state.size();
    if (bytes > kStatesBytesMax) return Store::Exported::kTooLarge;
    answer.keys[i].state = state;
  }
  return Store::Exported::kDone;
}

// Tells the asker how to find out that it has reached the postponed place all the same.
void Differences::postpone(Store& store, const RequestKey& key, size_t index, bool tombstones) {
  // Whoever has had the version claims the place, and another thread may have written in between.
  const Version version = store.version(key, tombstones);
  answer.keys[index] = {version.low, version.high, {}};
  if (tombstones) reached.places[index] = reached.places[index].postponed(/*tombstones=*/false);
  if (!received.is_known) return;
  awaited.stamps.resize(answer.keys.size());
  awaited.stamps[index] = std::max(store.latest(key), store.flushed(key));
}

}  // namespace

void Coordinator::send_compare(Now now, uint64_t id, const Operation& op, NodeIndex node) {
  // The operation knows of that (lose()). The window would wait for the answer for ever.
  if (!linked_[node]) return;
  if (compares_for_read(op)) {
    auto& [window, deferred] = comparisons_[node];
    while (!deferred.empty() && !operations_.contains(deferred.front())) deferred.pop_front();
    if (!window.has_room()) {
      ++counts_.deferred;
      return deferred.push_back(id);
    }
    window.note_question(now);
    id |= kIsForRead;
  }
  Compare body;
  Had had;
  Latest latest;
  bool has_places = false;
  body.keys.reserve(op.tokens.size());
  had.places.reserve(op.tokens.size());
  store_.expect_keys(op.request.keys);
  for (size_t index : keys_of(op, node)) {
    const RequestKey& key = op.request.keys[index];
    if (!op.latest.empty()) {
      body.keys.push_back({{key.db, key.name}, op.shown[index].low, op.shown[index].high});
      latest.stamps.push_back(op.latest[index]);
      continue;
    }
    Version version = op.asks_whole ? kNoVersion : store_.version(key, compares_tombstones(op));
    body.keys.push_back({{key.db, key.name}, version.low, version.high});
    HistoryPlace place = op.needs_all ? HistoryPlace{} : store_.had_from(node, key);
    if (op.catches_up && (place.is_waiting() || op.is_postponed)) place = {};
    had.places.push_back(place);
    has_places |= place != HistoryPlace{};
  }
  body.tombstones = compares_tombstones(op);
  std::string extensions;
  if (has_places) append_extension(kHadTag, had, &extensions);
  if (!latest.stamps.empty()) append_extension(kLatestTag, latest, &extensions);
  if (has_places || op.catches_up) {
    const bool has_older = op.catches_up && store_.may_await(op.request.keys.front());
    Received received{true, has_older ? view_->received : 0, view_->passed_over};
    if (has_older && is_planted(PlantedFault::kClaimsAllWrites)) received.since = store_.clock();
    append_extension(kReceivedTag, received, &extensions);
  }
  Reserve reserve{op.asked_us, static_cast<uint32_t>(op.reserves_us / kMicrosPerMs)};
  Since since{op.rank.since_ms};
  if (is_reserving(op)) {
    append_extension(kReserveTag, reserve, &extensions);
    append_extension(kSinceTag, since, &extensions);
  }
  body.extensions = extensions;
  write_message(MessageKind::kCompare, id | round_of(op), body, &outbox_.to_nodes[node]);
}

// The latest come first: those that have waited long would get their answers too late.
void Coordinator::send_deferred(Now now, NodeIndex node) {
  auto& [window, deferred] = comparisons_[node];
  while (!deferred.empty() && window.has_room()) {
    const uint64_t id = deferred.back();
    deferred.pop_back();
    const Operation* op = operations_.find(id);
    if (op != nullptr && compares_for_read(*op)) send_compare(now, id, *op, node);
  }
}

bool Coordinator::covers_all_here(NodeIndex from, const Received& received) const {
  const auto is_passed_over = [this](NodeIndex node) {
    return node < view_->nodes.size() && !view_->nodes[node].is_awaited;
  };
  return received.is_known && !view_->nodes[from].lacks_dcs &&
         std::ranges::all_of(received.passed_over, is_passed_over);
}

Handled Coordinator::handle_compare(Now now, LinkId link, NodeIndex from, uint64_t id,
                                    const Compare& compare, int64_t waited_us) {
  Had had;
  Reserve reserve;
  Since since;
  Latest latest;
  Received received;
  if (!read_extension(compare.extensions, kHadTag, &had) ||
      !read_extension(compare.extensions, kReceivedTag, &received) ||
      !read_extension(compare.extensions, kLatestTag, &latest) ||
      !read_extension(compare.extensions, kSinceTag, &since) ||
      !read_extension(compare.extensions, kReserveTag, &reserve)) {
    return Handled::kBroken;
  }
  if (!latest.stamps.empty()) {
    answer_latest(link, from, id, compare, latest);
    return Handled::kDone;
  }
  had.places.resize(compare.keys.size());
  // Comes before the versions: no write may begin here between the two.
  const bool reserves = has_data() && reserve.asked_us != 0;
  Turn turn{reserves ? reserve_for(now, from, compare, reserve, since.unix_ms) : 0};
  Reserved reserved{reserve.asked_us, turn.turn != 0};
  Differences found{.complete = view_->nodes[from].complete};
  if (covers_all_here(from, received)) found.received = std::move(received);
  // A write may have more keys, and would be refused for ever while a rack is away.
  if (has_data() && (compare.keys.size() <= kCompareKeysMax || reserve.asked_us != 0)) {
    std::vector<RequestKey> keys;
    keys.reserve(compare.keys.size());
    for (const KeyVersion& asked : compare.keys) keys.push_back(key_of(asked.name));
    const auto is_lost = [this](const RequestKey& key) { return store_.is_lost(key.name); };
    // Looks twice, since another thread may lose a key or get one back meanwhile.
    const Store::Exported exported = std::ranges::any_of(keys, is_lost)
                                         ? Store::Exported::kUnreadable
                                         : found.gather(store_, keys, compare, had);
    const bool may_wait = found.differing.size() == 1 || waited_us < kValuesUs;
    if (exported == Store::Exported::kNotYet && may_wait) return Handled::kNotYet;
    if (exported != Store::Exported::kDone || std::ranges::any_of(keys, is_lost)) {
      // The asker counts an answer without keys as a failure. Repair brings them, in parts.
      ++counts_.declined;
      found = {};
    }
  }
  CompareAnswer& answer = found.answer;
  Places& reached = found.reached;
  std::string extensions;
  const bool has_places = std::any_of(reached.places.begin(), reached.places.end(),
                                      [](HistoryPlace place) { return place != HistoryPlace{}; });
  if (has_places) append_extension(kPlacesTag, reached, &extensions);
  if (!found.awaited.stamps.empty()) append_extension(kAwaitTag, found.awaited, &extensions);
  if (!found.flushed.stamps.empty()) append_extension(kFlushedTag, found.flushed, &extensions);
  Forgotten forgotten{view_->nodes[from].untold_horizon};
  if (forgotten.horizon != 0) append_extension(kForgottenTag, forgotten, &extensions);
  if (reserve.asked_us != 0) append_extension(kReservedTag, reserved, &extensions);
  if (reserved.is_reserved) append_extension(kTurnTag, turn, &extensions);
  answer.extensions = extensions;
  write_message(MessageKind::kCompareAnswer, id, answer, &outbox_.to_links[link]);
  return Handled::kDone;
}

auto Coordinator::Operation::find_postponed(NodeIndex node, size_t index)
    -> std::vector<Postponed>::iterator {
  return std::ranges::find_if(
      postponed, [&](const Postponed& each) { return each.node == node && each.index == index; });
}

// Replicas of a key that is written all the time may never have the same version, and drop their
// tombstones at different times. But what the other node had is made of writes up to some stamp,
// which the streams bring within moments. Later answers name later stamps, so the first one stays.
bool Coordinator::has_arrived(Operation& op, const Postponed& told) {
  const RequestKey& key = op.request.keys[told.index];
  auto first = op.find_postponed(told.node, told.index);
  if (first == op.postponed.end()) first = op.postponed.insert(first, told);
  if (first->place.history != told.place.history) *first = told;
  // A pull may have brought it, too.
  if (store_.had_from(told.node, key).reaches(first->place)) return true;
  if (first->stamp == 0) first->stamp = told.stamp;
  if (first->stamp == 0 || op.losses != store_.losses() || !store_.may_await(key)) {
    first->stamp = 0;
    return false;
  }
  if (view_->received < first->stamp && !is_planted(PlantedFault::kNothingAwaited)) return false;
  (void)store_.apply_rest(key, first->node, first->place, op.losses, /*frames=*/{});
  ++counts_.awaited;
  return true;
}

Handled Coordinator::merge_states(Operation& op, NodeIndex from, const CompareAnswer& answer,
                                  Reported* reported) {
  const std::vector<size_t> indexes = keys_of(op, from);
  Places places;
  Latest awaited;
  Latest flushed;
  Forgotten forgotten;
  const bool is_good = answer.keys.size() == indexes.size() &&
                       read_extension(answer.extensions, kForgottenTag, &forgotten) &&
                       read_extension(answer.extensions, kAwaitTag, &awaited) &&
                       read_extension(answer.extensions, kFlushedTag, &flushed) &&
                       read_extension(answer.extensions, kPlacesTag, &places);
  if (!is_good || forgotten.horizon > view_->sound) return Handled::kBroken;
  places.places.resize(indexes.size());
  reported->versions.reserve(indexes.size());
  reported->equal.reserve(indexes.size());
  std::erase_if(op.later, [from](const auto& each) { return each.first == from; });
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
      if (!has_all) op.later.emplace_back(from, indexes[i]);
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
    const Store::Applied applied = store_.apply_rest(key, from, place, op.losses, frames);
    const Store::Refusal refusal = applied.refusal;
    if (refusal == Store::Refusal::kNotYet) {
      const size_t end = std::min(indexes.size(), i + kStatesAskedAhead);
      for (size_t next = i + 1; next < end; ++next) store_.ask_ahead(answer.keys[next].state);
      return Handled::kNotYet;
    }
    if (refusal != Store::Refusal::kNone) return Handled::kBroken;
    // Only the first merge tells of a loss, which may be that of another answer, or of a stream.
    const bool may_lack_base = place.is_somewhere() && !frames.empty() && !op.has_asked_all &&
                               op.losses != store_.losses() &&
                               !store_.had_from(from, key).is_somewhere();
    if (!applied.to_pull.empty() || may_lack_base) {
      op.needs_all = true;
      op.later.emplace_back(from, indexes[i]);
    }
    if (!frames.empty()) ++(place.is_somewhere() ? counts_.parts_merged : counts_.states_merged);
  }
  return Handled::kDone;
}

Handled Coordinator::handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                           const CompareAnswer& answer) {
  if ((id & kIsForRead) == 0) return take_compare_answer(now, from, id, answer);
  const Handled handled = take_compare_answer(now, from, id & ~kIsForRead, answer);
  if (handled == Handled::kNotYet) return handled;
  size_t state_bytes = 0;
  for (const KeyAnswer& key : answer.keys) state_bytes += key.state.size();
  comparisons_[from].window.note_answer(now, view_->nodes[from].round_trip_us, state_bytes);
  send_deferred(now, from);
  return handled;
}

Handled Coordinator::take_compare_answer(Now now, NodeIndex from, uint64_t id,
                                         const CompareAnswer& answer) {
  const uint64_t round = id & (kAsksAgain | kConfirms | kAsksAll);
  id &= ~round;
  Operation* found = operations_.find(id);
  if (found == nullptr || round_of(*found) != round) return Handled::kDone;
  Operation& op = *found;
  bool late = now.mono_us - op.asked_us > options_.age.answer_max_us &&
              !is_planted(PlantedFault::kLateAnswers);
  bool is_pulling = op.phase == Phase::kPulling;
  bool is_owed = is_pulling ? contains(op.pending, from) : op.phase == Phase::kComparing;
  if (!is_owed) return Handled::kDone;
  Reserved reserved;
  const bool reserves = is_reserving(op);
  Turn turn;
  if (reserves && !(read_extension(answer.extensions, kReservedTag, &reserved) &&
                    read_extension(answer.extensions, kTurnTag, &turn))) {
    late = true;
  } else if (reserves && reserved.asked_us != op.asked_us) {
    return Handled::kDone;  // This answers an earlier question.
  }
  Reported reported;
  Handled merged = late ? Handled::kBroken : merge_states(op, from, answer, &reported);
  if (merged == Handled::kNotYet) return merged;
  bool is_good = merged == Handled::kDone;
  if (is_good && op.needs_all && !op.has_asked_all) {
    ask_for_all(now, id, op);
    return Handled::kDone;
  }
  if (reserves && is_good) {
    if (now.mono_us - op.asked_us > op.reserves_us / 2) {
      if (!op.was_refused) {
        op.reserves_us = Reservations::longer_us(op.reserves_us, now.mono_us - op.asked_us);
      }
      begin_comparing(now, id, op);
      return Handled::kDone;
    }
    op.was_refused |= !reserved.is_reserved;
    if (!reserved.is_reserved) {
      op.later.emplace_back(from, kNoKey);
      // Another rack may write before this one is given the slot.
      std::erase_if(op.postponed, [from](const Postponed& each) { return each.node == from; });
    }
  }
  const bool is_later = std::any_of(op.later.begin(), op.later.end(),
                                    [from](const auto& each) { return each.first == from; });
  if (is_good && is_later) {
    op.again_us = reserves && !reserved.is_reserved ? next_try_us(now, op) : now.mono_us + kAgainUs;
    hedges_.add(op.again_us, id);
    if (!is_pulling) compare_more(now, id, op, true);
  } else if (is_pulling) {
    end_pull(now, id, op, is_good);
  } else if (is_good && !op.latest.empty() && !holds(op, from, reported.versions, op.shown)) {
    ask_latest_again(now, id, op, from);
  } else if (is_good) {
    if (reserves) op.turns.emplace_back(from, turn.turn);
    compared(now, id, op, from, std::move(reported));
  } else {
    rack_failed(now, id, op, from);
  }
  return Handled::kDone;
}

void Coordinator::ask_for_all(Now now, uint64_t id, Operation& op) {
  op.has_asked_all = true;
  if (op.phase == Phase::kComparing) return begin_comparing(now, id, op);
  op.later.clear();
  op.losses = store_.losses();
  send_compare(now, id, op, op.pending.front());
}

bool Coordinator::do_streams_keep_up(int64_t lag_us) const {
  const auto is_there = [this](NodeIndex node) {
    const View::NodeView& seen = view_->nodes[node];
    return !seen.is_awaited || (linked_[node] && seen.state != NodeState::kDown);
  };
  return stamp_ms(store_.clock()) - stamp_ms(view_->received) < lag_us / kMicrosPerMs &&
         std::ranges::all_of(topology_.node(self_).sharers, is_there);
}

// Asks the nodes that could not yet say what differs, or reserve a slot. After a while the whole
// keys are pulled, once for all requests that wait for that, unless the streams bring them in time.
void Coordinator::ask_again(Now now, uint64_t id, Operation& op) {
  op.again_us = kNever;
  if (is_reserving(op) && leases_.reservations().is_lost(op.tokens)) return give_way(now, id, op);
  if (is_reserving(op) && is_shut_out(op)) return begin_comparing(now, id, op);
  const int64_t waited_us = now.mono_us - op.asked_us;
  const int64_t patience_us =
      std::min((op.request.deadline_us - op.asked_us) / kPatienceShare, patience_max_us());
  const bool is_late = waited_us > patience_us;
  const bool awaits = !op.postponed.empty() && do_streams_keep_up(std::min(patience_us, kLagUs));
  std::vector<std::pair<NodeIndex, RequestKey>> pulled;
  std::vector<NodeIndex> nodes;
  for (const auto& [node, index] : std::exchange(op.later, {})) {
    if (nodes.empty() || nodes.back() != node) nodes.push_back(node);
    if (index == kNoKey) continue;
    const RequestKey& key = op.request.keys[index];
    op.is_postponed = true;
    const auto first = op.find_postponed(node, index);
    if (awaits && first != op.postponed.end() && first->stamp != 0) continue;
    if (is_late || (waited_us > kPatienceUs && !store_.is_cold(key)))
      pulled.emplace_back(node, key);
  }
  counts_.asked_again += nodes.size();
  for (NodeIndex node : nodes) send_compare(now, id, op, node);
  for (auto& [node, key] : pulled) catch_up(now, node, std::move(key));
}

}  // namespace dyno
