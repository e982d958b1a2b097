// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator for pulling the state of keys from another node: because a request
// there has used it, or because a write that arrived from there does not fit the value here.
#include <algorithm>
#include <optional>
#include <utility>

#include "ring/coordinator/coordinator.h"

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

void Coordinator::handle_hold(Now now, LinkId link, NodeIndex from, uint64_t id, const Hold& hold) {
  if (id == 0 && unawaited_pulls_[from] >= kUnawaitedPullsMax) return;
  std::vector<RequestKey> keys;
  for (const KeyName& name : hold.keys) {
    RequestKey key = key_of(name);
    // The asker has no data of keys that it does not own.
    if (topology_.owns(from, key.token)) keys.push_back(std::move(key));
  }
  Operation* op = operations_.find(pull(now, from, std::move(keys), link, id, false));
  if (ForWrite marked; op != nullptr && read_extension(hold.extensions, kForWriteTag, &marked)) {
    op->is_for_write = marked.is_for_write;
  }
}

uint64_t Coordinator::pull(Now now, NodeIndex from, std::vector<RequestKey> keys, LinkId link,
                           uint64_t id, bool catches_up, uint8_t failures) {
  const bool can_pull =
      linked_[from] && is_trusted(view_->nodes[from]) && !keys.empty() && !is_full();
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
// repeated if it was late, unless the key is lacking: repair brings the data.
void Coordinator::catch_up(Now now, NodeIndex from, RequestKey key, uint8_t failures) {
  std::tuple what(from, key.db, key.name);
  if (const auto known = catching_up_.find(what); known != catching_up_.end()) {
    operations_.find(known->second)->lacks_more = true;
    return;
  }
  if (catching_up_.size() >= kCatchingUpMax) return;
  lacking_.note_asked(from, key);
  catching_up_.emplace(std::move(what), pull(now, from, {std::move(key)}, 0, 0, true, failures));
}

void Coordinator::pull_unmerged(Now now, NodeIndex from, const RequestKey& key, Stamp stamp) {
  if (!lacking_.add(from, key, stamp)) ++counts_.left_lacking;
  pull_lacking(now);
}

void Coordinator::pull_lacking(Now now) {
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (is_trusted(view_->nodes[node])) lacking_.note_returned(node);
    while (catching_up_.size() < kCatchingUpMax) {
      std::optional<RequestKey> key = lacking_.take_due(node);
      if (!key) break;
      catch_up(now, node, std::move(*key));
    }
  }
}

void Coordinator::set_view(Now now, SharedView view) {
  view_ = std::move(view);
  pull_lacking(now);
}

bool Coordinator::lacks_any(NodeIndex writer, std::span<const std::string_view> keys) const {
  const auto lacks = [&](auto key) { return board_.lacks(token_of(key, options_.hash), writer); };
  return (board_.lacks_any(writer) && std::ranges::any_of(keys, lacks)) || store_.is_any_lost(keys);
}

void Coordinator::end_pull(Now now, uint64_t id, Operation& op, bool held) {
  if (!op.catches_up) return answer_hold(id, held);
  op.pending.clear();
  op.request.deadline_us = kNever;
  const int64_t took_us = now.mono_us - op.asked_us;
  op.free_us = now.mono_us + kRests * took_us;
  if (held) {
    op.failures = 0;
    lacking_.note_pulled(op.writer, op.request.keys.front());
  }
  // A pull that took too long would do so again, unless the line stood still.
  const bool has_second_chance =
      op.failures == 0 && lacking_.contains(op.writer, op.request.keys.front());
  if (!held && (took_us < kCatchUpUs || has_second_chance)) {
    op.lacks_more = true;
    if (op.failures < kFailuresMax) ++op.failures;
    op.free_us = now.mono_us + (kFailedUs << op.failures);
  }
  hedges_.add(op.free_us, id);
}

// A key that could not be merged is asked for however often that fails, and however long it takes.
void Coordinator::rested(Now now, uint64_t id, const Operation& op) {
  const RequestKey& key = op.request.keys.front();
  catching_up_.erase({op.writer, key.db, key.name});
  if (lacking_.contains(op.writer, key)) {
    const NodeIndex from = source_of(key.token, op.writer);
    // The keys of a writer that stays away must leave room for those of others.
    const bool is_in_the_way =
        !is_trusted(view_->nodes[op.writer]) && catching_up_.size() >= kCatchingUpMax / 2;
    if ((from != op.writer && lacking_.add(from, key, LackingKeys::kNoWrite)) || is_in_the_way) {
      lacking_.set_aside(op.writer, key);
    } else {
      catch_up(now, op.writer, key, op.failures);
    }
  } else if (op.lacks_more && op.failures < kFailuresMax &&
             view_->nodes[op.writer].state != NodeState::kDown) {
    catch_up(now, op.writer, key, op.failures);
  }
  answer_hold(id, true);
  pull_lacking(now);
}

NodeIndex Coordinator::source_of(Token token, NodeIndex writer) const {
  if (is_trusted(view_->nodes[writer])) return writer;
  const NodeIndex other =
      choose_in(topology_.node(self_).dc_index, {&token, 1}, /*write=*/false, {&self_, 1}, token);
  return other == kNoNode ? writer : other;
}

void Coordinator::answer_hold(uint64_t id, bool held) {
  Operation& op = *operations_.find(id);
  if (!op.is_awaited) --unawaited_pulls_[op.writer];
  if (op.asker.id != 0) {
    Held body{held && (!op.is_for_write || can_confirm())};
    const LinkId link = op.asker.link;
    std::string* out = body.held && op.is_for_write ? once_logged(link) : &outbox_.to_links[link];
    write_message(MessageKind::kHeld, op.asker.id, body, out);
  }
  erase(id, op);
}

}  // namespace dyno
