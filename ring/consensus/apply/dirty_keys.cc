// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/dirty_keys.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// A member that does not get the lead within this time keeps its keys: the leader may be of 0.3.0.
constexpr int64_t kProposalUs = 10'000 * kMicrosPerMs;

}  // namespace

void DirtyKeys::add(std::string_view frames) {
  const EntryStore::Keys keys = store_.keys_in(frames, group_.ranges);
  if (keys.empty()) return;
  SlotSet slots = keys.slots;
  if (keys.has_flush) slots.insert_ranges(group_.ranges);
  if (slots_ != nullptr) slots.merge(*slots_);
  slots_ = std::make_shared<const SlotSet>(slots);
  frames_ += frames;
  ++additions_;
  must_propose_since_us_ = kNever;
  // A swap is not broken off, but followed by another.
  if (!is_swapping()) begin(Step::kAsking);
}

void DirtyKeys::keep() {
  if (empty() || is_swapping()) return;
  begin(Step::kAsking);
  begin_swap();
}

void DirtyKeys::begin(Step step) {
  step_ = step;
  poll_.begin_round();
  if (step != Step::kAsking) return;
  copy_ = nullptr;
  asked_.clear();
}

bool DirtyKeys::is_usable(NodeIndex node) const {
  return !links_.peers[node].is_distrusted && !damaged_.contains(node);
}

void DirtyKeys::choose(const Facts& facts) {
  std::map<NodeIndex, uint64_t> useless;
  bool has_hope = false;
  for (const NodeIndex node : group_.members) {
    if (node == links_.self) continue;
    const LogStatus* status = poll_.of(node, group_.id);
    const bool is_away = !links_.peers[node].is_linked && !links_.peers[node].is_given_up;
    const bool is_ahead = status != nullptr && status->undo.suffix_term > facts.suffix_term;
    if (is_away || is_ahead || (status != nullptr && status->is_caught_up)) {
      must_propose_since_us_ = kNever;
    }
    if (status == nullptr) {
      has_hope |= !links_.peers[node].is_given_up;
    } else if (is_ahead && is_usable(node)) {
      has_hope = true;
    } else if (!status->is_caught_up || !is_usable(node)) {
      useless[node] = status->losses;
    } else if (status->applied < facts.base || repair_.defers(node) || !links_.peers[node].is_up) {
      has_hope = true;
    } else {
      EntryStore::Keys keys = store_.keys_in(frames_, group_.ranges);
      copy_ = std::make_shared<KeyCopy>();
      copy_->slots = keys.slots;
      copy_->hashes.insert(keys.hashes.begin(), keys.hashes.end());
      asked_ = {{node, status->losses}};
      source_applied_ = status->applied;
      repair_.demand_copy(node, copy_);
      return begin(Step::kCopying);
    }
  }
  if (has_hope) return;
  asked_ = std::move(useless);
  begin(Step::kChecking);
}

void DirtyKeys::await_copy(Now now) {
  const NodeIndex source = asked_.begin()->first;
  const LogPeer& peer = links_.peers[source];
  const LogStatus* status = poll_.of(source, group_.id);
  if (copy_->is_damaged) damaged_.insert(source);
  if (!peer.is_linked || !peer.is_up || !is_usable(source) ||
      (status != nullptr && status->losses != asked_.begin()->second)) {
    begin(Step::kAsking);
    poll_.begin_round_soon(now);
  } else if (copy_->is_complete) {
    begin(Step::kChecking);
  }
}

// The members answer at different times. But one that has been caught up in between has further
// losses.
void DirtyKeys::check(Now now, const Facts& facts) {
  bool has_all = true;
  bool may_propose = facts.suffix_term != 0 && !is_planted(PlantedFault::kKeepsLastCopies);
  for (const auto& [node, losses] : asked_) {
    const LogStatus* status = poll_.of(node, group_.id);
    if (!links_.peers[node].is_linked) return begin(Step::kAsking);
    has_all &= status != nullptr;
    if (status == nullptr) continue;
    const bool is_source = status->is_caught_up && is_usable(node);
    const bool holds = copy_ == nullptr ? !is_source : is_source && source_applied_ >= facts.base;
    const bool is_ahead = status->undo.suffix_term > facts.suffix_term && is_usable(node);
    if (!holds || is_ahead || status->losses != losses) return begin(Step::kAsking);
    may_propose &= !status->is_caught_up;
  }
  if (!has_all) return;
  must_propose_since_us_ = std::min(must_propose_since_us_, now.mono_us);
  if (!may_propose || now.mono_us - must_propose_since_us_ > kProposalUs) return begin_swap();
  begin(Step::kAsking);
  poll_.begin_round_soon(now);
}

void DirtyKeys::note_proposed() {
  DYNO_CHECK(must_propose());
  begin(Step::kAsking);
  clear();
}

void DirtyKeys::clear() {
  slots_ = nullptr;
  std::string().swap(frames_);
  damaged_.clear();
  has_forgotten_ = false;
  must_propose_since_us_ = kNever;
}

void DirtyKeys::begin_swap() {
  must_propose_since_us_ = kNever;
  covered_bytes_ = frames_.size();
  step_ = Step::kForgetting;
  swap_us_ = 0;
}

bool DirtyKeys::swap(Now now) {
  constexpr size_t kTurnBytes = size_t{256} << 10;
  swap_us_ = now.mono_us + kMicrosPerMs;
  if (step_ == Step::kForgetting) {
    const std::string_view frames = std::string_view(frames_).substr(0, covered_bytes_);
    if (!store_.undo_flushes(frames, group_.ranges)) return false;
    if (copy_ == nullptr) return true;
    has_forgotten_ = true;
    if (!store_.forget_keys(frames, group_.ranges)) return false;
    step_ = Step::kMerging;
    copied_at_ = std::min(copied_at_, source_applied_);
    merged_bytes_ = 0;
  }
  const std::string_view states = std::string_view(copy_->states).substr(merged_bytes_);
  const size_t merged = store_.apply_copy(states, kTurnBytes);
  if (merged >= kTurnBytes) swap_us_ = now.mono_us;
  merged_bytes_ += merged;
  return merged == states.size();
}

DirtyKeys::Outcome DirtyKeys::advance(Now now, const Facts& facts) {
  DYNO_CHECK(!empty());
  if (step_ == Step::kAsking && is_planted(PlantedFault::kForgetsBeforeCopy)) {
    copy_ = std::make_shared<KeyCopy>();
    begin_swap();
  }
  if (step_ == Step::kAsking) choose(facts);
  if (step_ == Step::kCopying) await_copy(now);
  if (step_ == Step::kChecking) check(now, facts);
  if (!is_swapping()) {
    if (poll_.take_turn(now)) poll_.ask(group_);
    return Outcome::kWaits;
  }
  if (!swap(now)) return Outcome::kWaits;
  const Outcome outcome = copy_ == nullptr ? Outcome::kKept : Outcome::kReplaced;
  // Streams may have brought them writes that the source has yet to get.
  repair_.damage().undone.merge(*slots_);
  begin(Step::kAsking);
  if (covered_bytes_ < frames_.size()) return Outcome::kWaits;
  clear();
  return outcome;
}

int64_t DirtyKeys::next_timeout() const {
  return empty() ? kNever : is_swapping() ? swap_us_ : poll_.next_timeout();
}

}  // namespace dyno
