// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/key_fetcher.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr int64_t kHoldUs = 2000 * kMicrosPerMs;
// After a pull, a key rests for this many times as long as the pull took.
constexpr int64_t kRests = 4;
// After a failed pull; doubled with each failure.
constexpr int64_t kFailedUs = 100 * kMicrosPerMs;
constexpr uint8_t kFailuresMax = 6;
constexpr int64_t kCatchUpUs = 5000 * kMicrosPerMs;
constexpr size_t kCatchingUpMax = 10'000;
// Pulls from one node that no request waits for. More are dropped: the streams bring that data.
constexpr int kUnawaitedPullsMax = 4;

// A node that fills its memory has no data, or none that can be trusted (completeness.h). Of one
// that was away, that is not known before its first heartbeat.
bool is_trusted(const View::NodeView& node) {
  return node.state != NodeState::kDown && node.state != NodeState::kLoading;
}

}  // namespace

KeyFetcher::KeyFetcher(const ReplicaSelector& replicas, OperationTable& operations,
                       ReplySender& replies, KeyStore& store, StoreClock& clock, Outbox& outbox,
                       CoordinatorCounts& counts)
    : replicas_(replicas),
      operations_(operations),
      comparer_(replicas, operations, store, clock, outbox, counts),
      replies_(replies),
      store_(store),
      outbox_(outbox),
      counts_(counts),
      lacking_(replicas.topology().nodes().size()),
      unawaited_pulls_(replicas.topology().nodes().size()) {}

void KeyFetcher::follow() {
  unawaited_pulls_.resize(replicas_.topology().nodes().size());
  lacking_.add_nodes(unawaited_pulls_.size());
}

size_t KeyFetcher::fetch_from_far(Now now, const Operation& read) {
  const Topology& topology = replicas_.topology();
  std::map<NodeIndex, std::vector<RequestKey>> sources;
  for (uint16_t dc = 0; dc < topology.dcs().size(); ++dc) {
    if (dc == replicas_.dc() || topology.dcs()[dc].racks.empty()) continue;
    for (const RequestKey& key : read.request.keys) {
      sources[replicas_.far_runner(dc, key.token)].push_back(key);
    }
  }
  if (sources.contains(kNoNode)) return 0;
  ++counts_.compared;
  const uint64_t reader = read.id;
  for (auto& [node, keys] : sources) {
    (void)pull(now, std::move(keys), {.is_client = false}, {.source = node, .reader = reader});
  }
  return sources.size();
}

void KeyFetcher::handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold) {
  if (id == 0 && unawaited_pulls_[from] >= kUnawaitedPullsMax) return;
  std::vector<RequestKey> keys;
  for (const KeyName& name : hold.keys) {
    RequestKey key = replicas_.key_of(name);
    // The asker has no data of keys that it does not own.
    if (replicas_.topology().holds(from, key.token)) keys.push_back(std::move(key));
  }
  Operation* op = operations_.find(
      pull(now, std::move(keys), {false, link, id}, {.source = from, .is_awaited = id != 0}));
  if (ForWrite marked; op != nullptr && read_extension(hold.extensions, kForWriteTag, &marked)) {
    op->pull.is_for_write = marked.is_for_write;
  }
}

uint64_t KeyFetcher::pull(Now now, std::vector<RequestKey> keys, Requester requester,
                          const PullState& state) {
  const NodeIndex from = state.source;
  const bool can_pull = replicas_.link(from).is_up && is_trusted(replicas_.view().nodes[from]) &&
                        !keys.empty() && !operations_.is_full();
  Request request;
  request.deadline_us = now.mono_us + (state.catches_up ? kCatchUpUs : kHoldUs);
  request.keys = std::move(keys);
  Operation& op = operations_.add(now, std::move(request), requester);
  const uint64_t id = op.id;
  op.become_pull();
  op.asked_us = now.mono_us;
  op.compare.losses = store_.losses();
  op.pull = state;
  if (!state.is_awaited) ++unawaited_pulls_[from];
  can_pull ? comparer_.ask(op) : end_pull(now, op, false);
  return id;
}

// One pull serves all writes that came before it. Then the key rests, so that a value that is
// written all the time is pulled only for a share of the time, however large it is. A failed pull
// is repeated, at growing intervals, since what it has to bring was acknowledged. It is not
// repeated if it was late, unless the key is lacking: repair brings the data.
void KeyFetcher::catch_up(Now now, NodeIndex from, RequestKey key, uint8_t failures) {
  std::tuple what(from, key.db, key.name);
  if (const auto known = catching_up_.find(what); known != catching_up_.end()) {
    operations_.find(known->second)->pull.lacks_more = true;
    return;
  }
  if (catching_up_.size() >= kCatchingUpMax) return;
  lacking_.note_asked(from, key);
  const PullState state{.source = from, .catches_up = true, .failures = failures};
  catching_up_.emplace(std::move(what), pull(now, {std::move(key)}, {.is_client = false}, state));
}

void KeyFetcher::pull_unmerged(Now now, NodeIndex from, const RequestKey& key, Stamp stamp) {
  if (!lacking_.add(from, key, stamp)) ++counts_.left_lacking;
  pull_lacking(now);
}

void KeyFetcher::pull_lacking(Now now) {
  for (const NodeIndex node : replicas_.own().sharers) {
    if (is_trusted(replicas_.view().nodes[node])) lacking_.note_returned(node);
    while (catching_up_.size() < kCatchingUpMax) {
      std::optional<RequestKey> key = lacking_.take_due(node);
      if (!key) break;
      catch_up(now, node, std::move(*key));
    }
  }
}

bool KeyFetcher::lacks_any(NodeIndex writer, std::span<const std::string_view> keys) const {
  const auto lacks = [&](auto key) { return lacking_.has_token(writer, replicas_.token(key)); };
  const bool lacks_some = lacking_.oldest(writer) != LackingKeys::kNoWrite;
  return (lacks_some && std::ranges::any_of(keys, lacks)) || store_.is_any_lost(keys);
}

Handled KeyFetcher::handle_answer(Now now, NodeIndex from, uint64_t id,
                                  const CompareAnswer& answer) {
  Operation* asker = comparer_.asker_of(from, id);
  if (asker == nullptr) return Handled::kDone;
  Operation& op = *asker;
  const Handled merged = comparer_.merge(now, op, answer);
  if (merged == Handled::kNotYet) return merged;
  const bool is_good = merged == Handled::kDone;
  if (is_good && op.compare.begins_to_ask_all()) {
    op.compare.later.clear();
    op.compare.losses = store_.losses();
    comparer_.ask(op);
  } else if (is_good && !op.compare.later.empty()) {
    comparer_.ask_again_at(op, now.mono_us + KeyComparer::kAgainUs);
  } else {
    end_pull(now, op, is_good);
  }
  return Handled::kDone;
}

void KeyFetcher::handle_timer(Now now, Operation& op) {
  if (op.request.deadline_us <= now.mono_us) {
    end_pull(now, op, false);
  } else if (op.pull.rested_us <= now.mono_us) {
    rested(now, op);
  } else if (op.compare.again_us <= now.mono_us) {
    const NodeIndex from = op.pull.source;
    for (RequestKey& key : comparer_.ask_again(now, op)) catch_up(now, from, std::move(key));
  }
}

void KeyFetcher::lose(Now now, Operation& op, NodeIndex node) {
  if (op.phase() == Operation::Phase::kPulling && op.pull.source == node) end_pull(now, op, false);
}

void KeyFetcher::end_pull(Now now, Operation& op, bool held) {
  PullState& state = op.pull;
  if (!state.catches_up) return finish(op, held);
  op.enter(Operation::Phase::kResting);
  op.request.deadline_us = kNever;
  const int64_t took_us = now.mono_us - op.asked_us;
  state.rested_us = now.mono_us + kRests * took_us;
  if (held) {
    state.failures = 0;
    lacking_.note_pulled(state.source, op.request.keys.front());
  }
  // A pull that took too long would do so again, unless the line stood still.
  const bool has_second_chance =
      state.failures == 0 && lacking_.contains(state.source, op.request.keys.front());
  if (!held && (took_us < kCatchUpUs || has_second_chance)) {
    state.lacks_more = true;
    if (state.failures < kFailuresMax) ++state.failures;
    state.rested_us = now.mono_us + (kFailedUs << state.failures);
  }
  operations_.wake_at(op, state.rested_us);
}

// A key that could not be merged is asked for however often that fails, and however long it takes.
void KeyFetcher::rested(Now now, Operation& op) {
  DYNO_CHECK(op.phase() == Operation::Phase::kResting);
  const RequestKey& key = op.request.keys.front();
  const NodeIndex writer = op.pull.source;
  const View::NodeView& seen = replicas_.view().nodes[writer];
  catching_up_.erase({writer, key.db, key.name});
  if (lacking_.contains(writer, key)) {
    const NodeIndex from = source_of(key.token, writer);
    // The keys of a writer that stays away must leave room for those of others.
    const bool is_in_the_way = !is_trusted(seen) && catching_up_.size() >= kCatchingUpMax / 2;
    if ((from != writer && lacking_.add(from, key, LackingKeys::kNoWrite)) || is_in_the_way) {
      lacking_.set_aside(writer, key);
    } else {
      catch_up(now, writer, key, op.pull.failures);
    }
  } else if (op.pull.lacks_more && op.pull.failures < kFailuresMax &&
             seen.state != NodeState::kDown) {
    catch_up(now, writer, key, op.pull.failures);
  }
  finish(op, true);
  pull_lacking(now);
}

NodeIndex KeyFetcher::source_of(Token token, NodeIndex writer) const {
  if (is_trusted(replicas_.view().nodes[writer])) return writer;
  const NodeIndex other = replicas_.other_replica(token);
  return other == kNoNode ? writer : other;
}

void KeyFetcher::finish(Operation& op, bool held) {
  if (!op.pull.is_awaited) --unawaited_pulls_[op.pull.source];
  if (op.pull.reader != 0) fetched_.push_back({op.pull.reader, held});
  if (op.requester.id != 0) {
    Held body{held && (!op.pull.is_for_write || replies_.can_confirm())};
    const LinkId link = op.requester.link;
    std::string* out =
        body.held && op.pull.is_for_write ? replies_.once_logged(link) : &outbox_.to_links[link];
    write_message(MessageKind::kHeld, op.requester.id, body, out);
  }
  operations_.erase(op);
}

}  // namespace dyno
