// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator for pulling the state of keys from another node: because a read there
// has shown it, or because a write that arrived from there does not fit the value here.
#include <algorithm>

#include "ring/coordinator.h"

namespace dyno {
namespace {

constexpr int64_t kHoldUs = 2000 * kMicrosPerMs;
// After a pull, a key rests for this many times as long as the pull took.
constexpr int64_t kRests = 4;
// After a failed pull; doubled with each failure.
constexpr int64_t kFailedUs = 100 * kMicrosPerMs;
constexpr uint8_t kFailuresMax = 6;
constexpr int64_t kCatchUpUs = 5000 * kMicrosPerMs;
// Pulls from one node that no request waits for. More are dropped: the streams bring that data.
constexpr int kUnawaitedPullsMax = 4;

}  // namespace

void Coordinator::handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold) {
  if (id == 0 && unawaited_pulls_[from] >= kUnawaitedPullsMax) return;
  std::vector<RequestKey> keys;
  for (const KeyName& name : hold.keys) {
    RequestKey key = key_of(name);
    // The asker has no data of keys that it does not own.
    if (topology_.owns(from, key.token)) keys.push_back(std::move(key));
  }
  pull(now, from, std::move(keys), link, id, false);
}

uint64_t Coordinator::pull(Now now, NodeIndex from, std::vector<RequestKey> keys, LinkId link,
                           uint64_t id, bool catches_up, uint8_t failures) {
  // A node that fills its memory has no data, or none that can be trusted (completeness.h). Of one
  // that was away, that is not known before its first heartbeat.
  const NodeState state = view_->nodes[from].state;
  const bool is_trusted = state != NodeState::kDown && state != NodeState::kLoading;
  const bool can_pull = linked_[from] && is_trusted && !keys.empty() && !is_full();
  Request request;
  request.deadline_us = now.mono_us + (catches_up ? kCatchUpUs : kHoldUs);
  request.keys = std::move(keys);
  uint64_t op_id = operations_.add();
  Operation& op = add(now, op_id, std::move(request), {false, link, id});
  op.phase = Phase::kPulling;
  op.asked_us = now.mono_us;
  op.losses = store_.losses();
  op.pending.push_back(from);
  op.writer = from;
  op.catches_up = catches_up;
  op.failures = failures;
  op.is_awaited = id != 0 || catches_up;
  if (!op.is_awaited) ++unawaited_pulls_[from];
  if (can_pull) {
    send_compare(now, op_id, op, from);
  } else {
    end_pull(now, op_id, op, false);
  }
  return op_id;
}

// One pull serves all writes that came before it. Then the key rests, so that a value that is
// written all the time is pulled only for a share of the time, however large it is. A failed pull
// is repeated, at growing intervals, since what it has to bring was acknowledged. It is not
// repeated if it was late or the other node is down: then repair brings the data.
void Coordinator::catch_up(Now now, NodeIndex from, RequestKey key, uint8_t failures) {
  constexpr size_t kCatchingUpMax = 10'000;
  std::tuple what(from, key.db, key.name);
  auto known = catching_up_.find(what);
  if (known != catching_up_.end()) {
    operations_.find(known->second)->lacks_more = true;
    return;
  }
  if (catching_up_.size() >= kCatchingUpMax) return;
  const uint64_t id = pull(now, from, {std::move(key)}, 0, 0, true, failures);
  catching_up_.emplace(std::move(what), id);
}

void Coordinator::end_pull(Now now, uint64_t id, Operation& op, bool held) {
  if (!op.catches_up) return answer_hold(id, held);
  op.pending.clear();
  op.request.deadline_us = kNever;
  const int64_t took_us = now.mono_us - op.asked_us;
  op.free_us = now.mono_us + kRests * took_us;
  if (held) op.failures = 0;
  // A pull that took too long would do so again.
  if (!held && took_us < kCatchUpUs) {
    op.lacks_more = true;
    op.free_us = now.mono_us + (kFailedUs << ++op.failures);
  }
  hedges_.add(op.free_us, id);
}

void Coordinator::rested(Now now, uint64_t id, const Operation& op) {
  const bool lacks_more = op.lacks_more && op.failures < kFailuresMax;
  const uint8_t failures = op.failures;
  const NodeIndex from = op.writer;
  RequestKey key = op.request.keys.front();
  answer_hold(id, true);
  if (lacks_more && view_->nodes[from].state != NodeState::kDown)
    catch_up(now, from, std::move(key), failures);
}

void Coordinator::answer_hold(uint64_t id, bool held) {
  Operation& op = *operations_.find(id);
  if (!op.is_awaited) --unawaited_pulls_[op.writer];
  if (op.asker.id != 0) {
    Held body{held};
    write_message(MessageKind::kHeld, op.asker.id, body, &outbox_.to_links[op.asker.link]);
  }
  if (op.catches_up) {
    const RequestKey& key = op.request.keys.front();
    catching_up_.erase({op.writer, key.db, key.name});
  }
  erase(id, op);
}

}  // namespace dyno
