// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that confirms a quorum write: it makes sure that a majority has what
// the write found and left as it was.
#include <algorithm>
#include <limits>
#include <utility>

#include "ring/coordinator/coordinator.h"

namespace dyno {

void Coordinator::find_doubted(Operation& op) const {
  if (op.frames.size() == 1 && op.frames.front()->tokens == op.tokens) return;
  std::vector<Token> written;
  for (const SharedFrame& frame : op.frames) {
    written.insert(written.end(), frame->tokens.begin(), frame->tokens.end());
  }
  std::ranges::sort(written);
  const Quorum& quorum = quorums_[static_cast<size_t>(op.request.level)];
  Stamp everywhere = std::numeric_limits<Stamp>::max();
  for (NodeIndex node : topology_.node(self_).sharers) {
    if (!quorum.counts(topology_.node(node).rack_number)) continue;
    everywhere = std::min(everywhere, view_->nodes[node].complete);
  }
  for (size_t i = 0; i < op.tokens.size(); ++i) {
    if (std::ranges::binary_search(written, op.tokens[i])) continue;
    if (store_.latest(op.request.keys[i]) > everywhere) op.doubted.push_back(i);
  }
}

void Coordinator::confirm(Now now, uint64_t id, Operation& op) {
  end_standing_in(op);
  unreserve(op);
  std::vector<RequestKey> keys;
  op.tokens.clear();
  for (size_t index : op.doubted) {
    op.tokens.push_back(op.request.keys[index].token);
    op.latest.push_back(store_.latest(op.request.keys[index]));
    keys.push_back(std::move(op.request.keys[index]));
  }
  op.request.keys = std::move(keys);
  op.request.write = false;
  op.is_confirming = true;
  if (log_ != nullptr && !log_->is_failing()) op.logged = std::max(op.logged, log_->end());
  op.waits.clear();
  op.again_us = kNever;
  ++counts_.confirmed;
  op.shown = versions_of(op);
  hedge_later(now, id, op);
  begin_comparing(now, id, op);
}

bool Coordinator::can_confirm() const {
  constexpr size_t kConfirmationsMax = 4096;
  return confirmations_.size() < kConfirmationsMax && (log_ == nullptr || !log_->is_failing());
}

std::string* Coordinator::once_logged(LinkId link) {
  const LogPosition logged = log_ == nullptr ? 0 : log_->end();
  if (logged == 0 || log_->has(logged)) return &outbox_.to_links[link];
  confirmations_.push_back({logged, link, {}});
  return &confirmations_.back().message;
}

// Unlike a comparison it makes no states, so the size of the question is bound enough.
void Coordinator::answer_latest(LinkId link, NodeIndex from, uint64_t id, const Compare& compare,
                                const Latest& latest) {
  // An answer without keys counts for nothing.
  const bool confirms = has_data() && can_confirm();
  CompareAnswer answer;
  for (size_t i = 0; confirms && i < std::min(compare.keys.size(), latest.stamps.size()); ++i) {
    const KeyVersion& asked = compare.keys[i];
    const RequestKey key = key_of(asked.name);
    const bool lacks = board_.lacks(key.token, from) || store_.is_lost(key.name);
    // A state that was pulled may be equal without having a stamp as late.
    const Version version = store_.latest(key) >= latest.stamps[i] && !lacks
                                ? Version{asked.low, asked.high}
                                : store_.version(key, compare.tombstones);
    answer.keys.push_back({version.low, version.high, {}});
  }
  std::string* out = confirms ? once_logged(link) : &outbox_.to_links[link];
  write_message(MessageKind::kCompareAnswer, id, answer, out);
}

// The change has not reached that node yet. The pauses grow with the time that this has taken.
void Coordinator::ask_latest_again(Now now, uint64_t id, Operation& op, NodeIndex node) {
  constexpr int64_t kPauseMinUs = 100;
  constexpr int64_t kPauseMaxUs = 50 * kMicrosPerMs;
  const int64_t waited_us = now.mono_us - op.asked_us;
  // Answers that come much later than the first question count as outdated.
  if (waited_us > std::min(op.request.deadline_us - now.mono_us, patience_max_us())) {
    op.logged == 0 ? op.latest.clear() : send_hold(0, op, node);
    op.again_us = kNever;
    return begin_comparing(now, id, op);
  }
  op.later.emplace_back(node, kNoKey);
  if (op.again_us == kNever) {
    op.again_us = now.mono_us + std::clamp(waited_us / 2, kPauseMinUs, kPauseMaxUs);
    hedges_.add(op.again_us, id);
  }
  compare_more(now, id, op, true);
}

}  // namespace dyno
