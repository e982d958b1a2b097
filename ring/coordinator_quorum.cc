// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator for levels above DC_ONE: comparing versions before a request runs,
// and making racks hold what a read showed.
#include <algorithm>
#include <limits>

#include "ring/coordinator.h"
#include "ring/planted_fault.h"

namespace dyno {
namespace {

// No key has this version.
constexpr Version kNoVersion{std::numeric_limits<uint64_t>::max(),
                             std::numeric_limits<uint64_t>::max()};
// Marks the questions of a read that asks again. Answers to its first questions that are still to
// come say nothing about what has changed since, and may be older than `asked_us` tells. Ids leave
// this bit free.
constexpr uint64_t kAsksAgain = uint64_t{1} << 63;
// When to ask a node again that would have to send all of a large key. Once both nodes have the
// same version for a moment, it can tell what changes from then on. If that takes longer than
// kPatienceUs or a third of the request's time, the whole key is pulled. For a value on disk only
// the third counts: reading all of it may take longer than the request has, and holds up the link.
constexpr int64_t kAgainUs = 20 * kMicrosPerMs;
constexpr int64_t kPatienceUs = 60 * kMicrosPerMs;
constexpr int64_t kPatienceShare = 3;
// Of one answer. Leaves room for the rest of it.
constexpr size_t kStatesBytesMax = kBodyBytesMax / 4 * 3;

}  // namespace

// A node that holds what a safe read showed must also hold the tombstones of what the read did not
// show: another read might show that again. So must a node that pulls for a read. A write must not
// mistake data for new that arrives late and was removed elsewhere.
bool Coordinator::compares_tombstones(const Operation& op) {
  if (is_planted(PlantedFault::kAliveVersions)) return false;
  return op.phase == Phase::kPulling || op.request.write || op.is_confirming ||
         is_safe(op.request.level);
}

// `only_reachable`: the nodes involved owe an answer, and racks where one of them cannot take part
// have failed. Otherwise no node owes anything yet.
void Coordinator::begin_quorum(Operation& op, bool only_reachable) {
  const Topology::Node& own = topology_.node(self_);
  op.quorum = quorums_[static_cast<size_t>(op.request.level)];
  op.quorum.done(own.rack_number);
  op.racks.clear();
  op.owed.clear();
  op.answered.clear();
  for (const Topology::Rack& rack : topology_.racks()) {
    if (rack.number == own.rack_number || !op.quorum.counts(rack.number)) continue;
    op.racks.push_back({rack.number, false});
    if (!only_reachable) continue;
    for (Token token : op.tokens) {
      NodeIndex node = topology_.owner(rack.number, token);
      bool is_there = std::any_of(op.owed.begin(), op.owed.end(),
                                  [node](const Owed& owed) { return owed.node == node; });
      if (is_there) continue;
      op.owed.push_back({rack.number, node});
      if (!takes_part(node, op.request.write)) op.quorum.failed(rack.number);
    }
  }
}

bool Coordinator::takes_part(NodeIndex node, bool write) const {
  if (!write) return can_run(node, false);
  if (can_run(node, true)) return true;
  // A node whose disk fails serves reads, but its acks count for nothing.
  const StreamSender* sender = streams_.to(node);
  return can_run(node, false) && (sender == nullptr || !sender->is_unlogged());
}

std::vector<size_t> Coordinator::keys_of(const Operation& op, NodeIndex node) const {
  std::vector<size_t> indexes;
  indexes.reserve(op.tokens.size());
  for (size_t i = 0; i < op.tokens.size(); ++i) {
    if (topology_.owns(node, op.tokens[i])) indexes.push_back(i);
  }
  return indexes;
}

void Coordinator::begin_comparing(Now now, uint64_t id, Operation& op) {
  if (op.request.write) {
    const RackNumber own = topology_.node(self_).rack_number;
    const int64_t turn = leases_.reservations().reserve(now, op.tokens, own, op.reserves_us);
    if (turn == 0) return give_way(now, id, op);
    op.turns.assign(1, {self_, turn});
  }
  begin_quorum(op, true);
  op.phase = Phase::kComparing;
  op.asked_us = now.mono_us;
  if (op.request.write) {
    if (op.has_asked) (void)leases_.reservations().ended(op.tokens);
    op.has_asked = true;
    op.was_refused = false;
    op.asked_us = leases_.reservations().ask(now, op.tokens);
  }
  op.losses = store_.losses();
  op.reported.clear();
  op.equal.clear();
  op.later.clear();
  if (!op.is_confirming) ++(op.request.write ? counts_.writes_compared : counts_.compared);
  go_on(id, op);
}

// Takes the next step of an operation after a rack has answered or failed.
void Coordinator::go_on(uint64_t id, Operation& op) {
  if (op.quorum.reached()) {
    const bool has_latest_arrived = !op.latest.empty();
    if (op.phase != Phase::kComparing || has_latest_arrived)
      return finish(id, Outcome::kDone, std::move(op.reply));
    if (op.is_confirming) return make_racks_hold(id, op, versions_of(op));
    return op.request.write ? run_reserved(id, op) : run(id, op);
  }
  if (!op.quorum.possible()) return give_up(id, op);
  // A write asks all racks: no other node can take it over while it waits for a slow one.
  if (op.phase == Phase::kComparing) compare_more(id, op, op.request.write);
}

// Asks as many more racks as the quorum lacks, or all of them.
void Coordinator::compare_more(uint64_t id, Operation& op, bool all) {
  for (uint16_t dc = 0; dc < topology_.dcs().size(); ++dc) {
    size_t lacking = op.quorum.lacking_in(dc);
    for (const RackWait& wait : op.racks) {
      bool on_its_way =
          wait.asked && !op.quorum.is_done(wait.rack) && !op.quorum.is_failed(wait.rack);
      if (topology_.rack(wait.rack).dc_index == dc && on_its_way && lacking > 0) --lacking;
    }
    // Starts with a different rack for each slot, to spread the load.
    size_t count = op.racks.size();
    for (size_t i = 0; i < count && (lacking > 0 || all); ++i) {
      RackWait& wait = op.racks[(i + slot_of(op.tokens.front())) % count];
      if (topology_.rack(wait.rack).dc_index != dc || wait.asked ||
          op.quorum.is_failed(wait.rack)) {
        continue;
      }
      wait.asked = true;
      if (lacking > 0) --lacking;
      for (const Owed& owed : op.owed) {
        if (owed.rack == wait.rack) send_compare(id, op, owed.node);
      }
    }
  }
}

void Coordinator::send_compare(uint64_t id, const Operation& op, NodeIndex node) {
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
    if (op.catches_up && place.is_waiting()) place = {};
    had.places.push_back(place);
    has_places |= place != HistoryPlace{};
  }
  body.tombstones = compares_tombstones(op);
  std::string extensions;
  if (has_places) append_extension(kHadTag, had, &extensions);
  if (!latest.stamps.empty()) append_extension(kLatestTag, latest, &extensions);
  Reserve reserve{op.asked_us, static_cast<uint32_t>(op.reserves_us / kMicrosPerMs)};
  if (is_reserving(op)) append_extension(kReserveTag, reserve, &extensions);
  body.extensions = extensions;
  if (op.asks_whole) id |= kAsksAgain;
  write_message(MessageKind::kCompare, id, body, &outbox_.to_nodes[node]);
}

Handled Coordinator::handle_compare(Now now, LinkId link, NodeIndex from, uint64_t id,
                                    const Compare& compare) {
  CompareAnswer answer;
  bool has_all = true;
  std::vector<std::string> states;
  Had had;
  Places reached;
  Reserve reserve;
  Latest latest;
  if (!read_extension(compare.extensions, kHadTag, &had) ||
      !read_extension(compare.extensions, kLatestTag, &latest) ||
      !read_extension(compare.extensions, kReserveTag, &reserve)) {
    return Handled::kBroken;
  }
  if (!latest.stamps.empty()) {
    answer_latest(link, id, compare, latest);
    return Handled::kDone;
  }
  had.places.resize(compare.keys.size());
  // Comes before the versions: no write may begin here between the two.
  Turn turn{has_data() && reserve.asked_us != 0 ? reserve_for(now, from, compare, reserve) : 0};
  Reserved reserved{reserve.asked_us, turn.turn != 0};
  // A write may have more keys, and would be refused for ever while a rack is away.
  if (has_data() && (compare.keys.size() <= kCompareKeysMax || reserve.asked_us != 0)) {
    states.reserve(compare.keys.size());
    answer.keys.reserve(compare.keys.size());
    reached.places.reserve(compare.keys.size());
    std::vector<RequestKey> keys;
    keys.reserve(compare.keys.size());
    for (const KeyVersion& asked : compare.keys) keys.push_back(key_of(asked.name));
    store_.expect_keys(keys);
    size_t bytes = 0;
    for (const KeyVersion& asked : compare.keys) {
      const RequestKey& key = keys[answer.keys.size()];
      std::string& state = states.emplace_back();
      const Version known{asked.low, asked.high};
      auto [version, place] = store_.compare(key, known, compare.tombstones);
      if (version != known) {
        if (!place.is_somewhere()) place = had.places[answer.keys.size()];
        // Goes on after a "not yet", so that all missing values are requested at once.
        const Store::Exported exported = store_.export_rest(key, &place, &state);
        has_all &= exported != Store::Exported::kNotYet;
        bytes += state.size();
        if (exported == Store::Exported::kTooLarge || bytes > kStatesBytesMax) {
          // The asker counts an answer without keys as a failure. Repair brings them, in parts.
          ++counts_.declined;
          answer.keys.clear();
          reached.places.clear();
          has_all = true;
          break;
        }
      }
      answer.keys.push_back({version.low, version.high, state});
      reached.places.push_back(place);
    }
  }
  if (!has_all) return Handled::kNotYet;
  std::string extensions;
  const bool has_places = std::any_of(reached.places.begin(), reached.places.end(),
                                      [](HistoryPlace place) { return place != HistoryPlace{}; });
  if (has_places) append_extension(kPlacesTag, reached, &extensions);
  if (reserve.asked_us != 0) append_extension(kReservedTag, reserved, &extensions);
  if (reserved.is_reserved) append_extension(kTurnTag, turn, &extensions);
  answer.extensions = extensions;
  write_message(MessageKind::kCompareAnswer, id, answer, &outbox_.to_links[link]);
  return Handled::kDone;
}

Handled Coordinator::merge_states(Operation& op, NodeIndex from, const CompareAnswer& answer,
                                  Reported* reported) {
  const std::vector<size_t> indexes = keys_of(op, from);
  Places places;
  const bool is_good = answer.keys.size() == indexes.size() &&
                       read_extension(answer.extensions, kPlacesTag, &places);
  if (!is_good) return Handled::kBroken;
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
      if (!store_.has_had(key, from, place, version)) op.later.emplace_back(from, indexes[i]);
      continue;
    }
    if (state.state.empty()) reported->equal.emplace_back(indexes[i], version);
    const bool tells = !state.state.empty() || place.is_somewhere();
    if (!tells || is_planted(PlantedFault::kStaleCompare)) continue;
    const Store::Applied applied = store_.apply_rest(key, from, place, op.losses, state.state);
    const Store::Refusal refusal = applied.refusal;
    if (refusal == Store::Refusal::kNotYet) return Handled::kNotYet;
    if (refusal != Store::Refusal::kNone) return Handled::kBroken;
    if (!applied.to_pull.empty()) {
      op.needs_all = true;
      op.later.emplace_back(from, indexes[i]);
    }
    if (!state.state.empty())
      ++(place.is_somewhere() ? counts_.parts_merged : counts_.states_merged);
  }
  return Handled::kDone;
}

Handled Coordinator::handle_compare_answer(Now now, NodeIndex from, uint64_t id,
                                           const CompareAnswer& answer) {
  const bool is_second = (id & kAsksAgain) != 0;
  id &= ~kAsksAgain;
  Operation* found = operations_.find(id);
  if (found == nullptr || found->asks_whole != is_second) return Handled::kDone;
  Operation& op = *found;
  bool late = now.mono_us - op.asked_us > options_.age.answer_max_us &&
              !is_planted(PlantedFault::kLateAnswers);
  bool is_pulling = op.phase == Phase::kPulling;
  bool is_owed = is_pulling
                     ? std::find(op.pending.begin(), op.pending.end(), from) != op.pending.end()
                     : op.phase == Phase::kComparing;
  if (!is_owed) return Handled::kDone;
  Reserved reserved{op.asked_us, true};
  const bool reserves = is_reserving(op);
  Turn turn;
  if (reserves && !(read_extension(answer.extensions, kReservedTag, &reserved) &&
                    read_extension(answer.extensions, kTurnTag, &turn))) {
    late = true;
  }
  // This answers an earlier question.
  if (reserved.asked_us != op.asked_us) return Handled::kDone;
  Reported reported;
  Handled merged = late ? Handled::kBroken : merge_states(op, from, answer, &reported);
  if (merged == Handled::kNotYet) return merged;
  bool is_good = merged == Handled::kDone;
  if (reserves && is_good) {
    if (now.mono_us - op.asked_us > op.reserves_us / 2) {
      if (!op.was_refused) op.reserves_us = std::min(op.reserves_us * 2, Reservations::kLongestUs);
      begin_comparing(now, id, op);
      return Handled::kDone;
    }
    op.was_refused |= !reserved.is_reserved;
    if (!reserved.is_reserved) op.later.emplace_back(from, kNoKey);
  }
  const bool is_later = std::any_of(op.later.begin(), op.later.end(),
                                    [from](const auto& each) { return each.first == from; });
  if (is_good && is_later) {
    op.again_us = now.mono_us + kAgainUs;
    hedges_.add(op.again_us, id);
    if (!is_pulling) compare_more(id, op, true);
  } else if (is_pulling) {
    end_pull(now, id, op, is_good);
  } else if (is_good && !op.latest.empty() && !holds(op, from, reported.versions, op.shown)) {
    ask_latest_again(now, id, op, from);
  } else if (is_good) {
    if (reserves) op.turns.emplace_back(from, turn.turn);
    compared(id, op, from, std::move(reported));
  } else {
    rack_failed(id, op, from);
  }
  return Handled::kDone;
}

// Asks the nodes that could not yet say what differs, or reserve a slot. After a while the whole
// keys are pulled, once for all requests that wait for that.
void Coordinator::ask_again(Now now, uint64_t id, Operation& op) {
  op.again_us = kNever;
  if (is_reserving(op) && leases_.reservations().is_lost(op.tokens)) return give_way(now, id, op);
  const int64_t waited_us = now.mono_us - op.asked_us;
  const bool is_late = waited_us > (op.request.deadline_us - op.asked_us) / kPatienceShare;
  std::vector<std::pair<NodeIndex, RequestKey>> pulled;
  std::vector<NodeIndex> nodes;
  for (const auto& [node, index] : std::exchange(op.later, {})) {
    if (nodes.empty() || nodes.back() != node) nodes.push_back(node);
    if (index == kNoKey) continue;
    const RequestKey& key = op.request.keys[index];
    if (is_late || (waited_us > kPatienceUs && !store_.is_cold(key)))
      pulled.emplace_back(node, key);
  }
  counts_.asked_again += nodes.size();
  for (NodeIndex node : nodes) send_compare(id, op, node);
  for (auto& [node, key] : pulled) catch_up(now, node, std::move(key));
}

// A rack has reported its versions, and its states that differed are merged.
void Coordinator::compared(uint64_t id, Operation& op, NodeIndex from, Reported reported) {
  op.equal.insert(op.equal.end(), reported.equal.begin(), reported.equal.end());
  op.reported[from] = std::move(reported.versions);
  rack_answered(op, from);
  go_on(id, op);
}

void Coordinator::rack_answered(Operation& op, NodeIndex node) {
  auto found = std::find_if(op.owed.begin(), op.owed.end(),
                            [node](const Owed& owed) { return owed.node == node; });
  if (found == op.owed.end()) return;
  RackNumber rack = found->rack;
  const auto wait = std::ranges::find(op.racks, rack, &RackWait::rack);
  if (wait == op.racks.end() || !wait->asked) return;
  op.answered.push_back(node);
  op.owed.erase(found);
  bool is_last = std::none_of(op.owed.begin(), op.owed.end(),
                              [rack](const Owed& owed) { return owed.rack == rack; });
  if (is_last) op.quorum.done(rack);
}

void Coordinator::rack_failed(uint64_t id, Operation& op, NodeIndex node) {
  for (const Owed& owed : op.owed) {
    if (owed.node != node) continue;
    op.quorum.failed(owed.rack);
    return go_on(id, op);
  }
}

bool Coordinator::revoke(Operation& op, NodeIndex node) const {
  if (is_planted(PlantedFault::kDeadAckCounts)) return false;
  op.reported.erase(node);
  const bool counts_racks =
      op.phase == Phase::kComparing || op.phase == Phase::kHolding || op.phase == Phase::kAcking;
  if (!counts_racks || std::erase(op.answered, node) == 0) return false;
  const RackNumber rack = topology_.node(node).rack_number;
  std::ranges::find(op.racks, rack, &RackWait::rack)->asked = false;
  op.quorum.revoke(rack);
  return true;
}

bool Coordinator::holds(const Operation& op, NodeIndex node, const std::vector<Version>& reported,
                        const std::vector<Version>& current) const {
  std::vector<size_t> indexes = keys_of(op, node);
  for (size_t i = 0; i < indexes.size(); ++i) {
    const bool was_equal = op.is_confirming && reported[i] == op.shown[indexes[i]];
    if (reported[i] != current[indexes[i]] && !was_equal) return false;
  }
  return true;
}

std::vector<Version> Coordinator::versions_of(const Operation& op) const {
  std::vector<Version> current;
  current.reserve(op.request.keys.size());
  for (const RequestKey& key : op.request.keys) {
    current.push_back(store_.version(key, compares_tombstones(op)));
  }
  return current;
}

// The command has read: it may have shown whatever is here at this point.
void Coordinator::read_ran(Now now, uint64_t id, Operation& op) {
  const std::vector<Version> current = versions_of(op);
  bool is_overtaken = std::any_of(op.equal.begin(), op.equal.end(), [&](const auto& each) {
    return current[each.first] != each.second;
  });
  if (is_overtaken && !op.asks_whole) {
    op.asks_whole = true;
    ++counts_.asked_whole;
    return begin_comparing(now, id, op);
  }
  make_racks_hold(id, op, current);
}

void Coordinator::make_racks_hold(uint64_t id, Operation& op, const std::vector<Version>& current) {
  std::vector<NodeIndex> behind;
  for (const auto& [node, reported] : op.reported) {
    if (!holds(op, node, reported, current)) behind.push_back(node);
  }
  const bool waits = is_safe(op.request.level) || op.is_confirming;
  if (!waits || is_planted(PlantedFault::kNoHold)) {
    for (NodeIndex node : behind) send_hold(0, op, node);
    return finish(id, Outcome::kDone, std::move(op.reply));
  }
  begin_quorum(op, true);
  op.phase = Phase::kHolding;
  for (RackWait& wait : op.racks) wait.asked = true;
  for (const auto& [node, reported] : op.reported) {
    if (std::find(behind.begin(), behind.end(), node) == behind.end()) rack_answered(op, node);
  }
  if (!op.quorum.reached()) {
    for (const Owed& owed : op.owed) {
      if (!op.quorum.is_failed(owed.rack)) send_hold(id, op, owed.node);
    }
  }
  go_on(id, op);
}

void Coordinator::send_hold(uint64_t id, const Operation& op, NodeIndex node) {
  if (!linked_[node]) return;
  Hold body;
  for (size_t index : keys_of(op, node)) {
    const RequestKey& key = op.request.keys[index];
    // If no request waits, changes that the streams are about to bring need not be pulled.
    if (id != 0 || !store_.was_written_lately(key)) body.keys.push_back({key.db, key.name});
  }
  if (body.keys.empty()) return;
  ++counts_.racks_behind;
  write_message(MessageKind::kHold, id, body, &outbox_.to_nodes[node]);
}

void Coordinator::handle_held(NodeIndex from, uint64_t id, const Held& held) {
  Operation* found = operations_.find(id);
  if (found == nullptr || found->phase != Phase::kHolding) return;
  Operation& op = *found;
  if (!held.held) return rack_failed(id, op, from);
  rack_answered(op, from);
  go_on(id, op);
}

}  // namespace dyno
