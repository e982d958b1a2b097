// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/pull_round.h"

#include <deque>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"
#include "ring/repair/pull/slot_chunks.h"

namespace dyno {

void PullDemand::add_earlier(const PullDemand& earlier) {
  all |= earlier.all;
  dirty.insert(earlier.dirty.begin(), earlier.dirty.end());
  slots.merge(earlier.slots);
  fetched.merge(earlier.fetched);
  copies.insert(copies.begin(), earlier.copies.begin(), earlier.copies.end());
}

PullDemand PullDemand::take_next() {
  std::erase_if(copies, [](const auto& copy) { return copy.expired(); });
  if (copies.empty()) return std::exchange(*this, {});
  PullDemand next{.copies = {copies.front()}};
  copies.erase(copies.begin());
  return next;
}

PullRound::PullRound(const Context& context, NodeIndex peer, PullBudget& budget, PullDemand demand,
                     std::span<const SlotIndex> busy)
    : copy_(demand.copies.empty() ? nullptr : demand.copies.front().lock()),
      demand_(std::move(demand)),
      is_background_(demand_.empty()),
      budget_(budget),
      damage_(context.damage),
      counts_(context.counts),
      questions_(peer, context.options.age.answer_max_us, context.next_id, context.outbox),
      throttle_(budget),
      comparer_(context.slots, is_background_, busy, context.counts),
      lister_(context.slots),
      puller_(copy_ != nullptr ? *copy_ : context.merges, context.counts) {
  SlotSet slots = demand_.slots;
  for (const auto& [lane, dirty] : demand_.dirty) slots.merge(dirty.slots);
  const SlotSet* compared = is_background_ || demand_.all ? nullptr : &slots;
  std::deque<SlotChunk> chunks = shared_chunks(context.topology, context.self, peer, compared);
  stagger_chunks(context.topology, context.self, peer, &chunks);
  for (SlotChunk& chunk : chunks) comparer_.add(std::move(chunk));
  if (copy_ != nullptr) copy_->states.clear();
  const SlotSet& listed = copy_ != nullptr ? copy_->slots : demand_.fetched;
  if (listed.empty()) return;
  chunks = shared_chunks(context.topology, context.self, peer, &listed);
  for (const SlotChunk& chunk : chunks) lister_.add(chunk);
}

void PullRound::ask_next(Now now) {
  DYNO_CHECK(state_ == State::kRunning && questions_.empty());
  if (!puller_.empty()) {
    puller_.ask(now, throttle_, questions_);
  } else if (!lister_.empty()) {
    if (!lister_.ask(now, throttle_.begin_lists(), questions_))
      resume_us_ = now.mono_us + kMicrosPerMs;
  } else if (!comparer_.ask(now, questions_)) {
    const std::optional<int64_t> pause_us = comparer_.begin_next_look();
    if (pause_us) resume_us_ = now.mono_us + *pause_us;
    if (!pause_us) state_ = State::kEnded;
    if (!pause_us && copy_ != nullptr) copy_->is_complete = true;
  }
}

void PullRound::end_step(Now now, int64_t most_us) {
  resume_us_ = throttle_.end_step(now, questions_.asked_us(), most_us);
  if (resume_us_ <= now.mono_us) ask_next(now);
}

bool PullRound::accepts(Now now, MessageKind question, uint64_t id) {
  DYNO_CHECK(state_ == State::kRunning);
  if (!questions_.is_next(question, id)) return false;
  if (!questions_.is_late(now, questions_.asked_us())) return true;
  ++counts_.late_answers;
  fail_late();
  return false;
}

void PullRound::fail_late() {
  budget_.note_late();
  state_ = State::kFailed;
}

void PullRound::handle_ranges(Now now, uint64_t id, const DigestsAnswer& answer) {
  if (!accepts(now, MessageKind::kRanges, id)) return;
  questions_.pop();
  if (!known_) known_ = answer.known;
  comparer_.take_ranges(answer);
  ask_next(now);
}

void PullRound::handle_digests(Now now, uint64_t id, const DigestsAnswer& answer) {
  if (!accepts(now, MessageKind::kDigests, id)) return;
  questions_.pop();
  if (!known_) known_ = answer.known;
  lister_.add(comparer_.take_digests(now, answer));
  if (questions_.empty()) ask_next(now);
}

void PullRound::handle_list(Now now, uint64_t id, const ListAnswer& answer) {
  if (!accepts(now, MessageKind::kList, id)) return;
  questions_.pop();
  if (!lister_.defer_if_taken()) {
    const bool is_sound = !note_damage(lister_.next_slot(), answer.extensions);
    std::optional<WantedKeys> wanted = lister_.take(answer, is_sound);
    if (!wanted) {
      state_ = State::kFailed;
      return;
    }
    if (copy_ != nullptr) wanted->hashes = copy_->among(answer.keys);
    puller_.add(std::move(*wanted));
    throttle_.note_answer(answer.keys.size() * sizeof(ListedKey), /*states=*/0);
    if (questions_.empty()) throttle_.adapt_lists();
  }
  if (questions_.empty()) end_step(now, kNever);
}

Handled PullRound::handle_pull(Now now, uint64_t id, const PullAnswer& answer) {
  if (!accepts(now, MessageKind::kPull, id)) return Handled::kDone;
  switch (puller_.merge(now, answer, questions_)) {
    case StatePuller::Merged::kNotYet:
      return Handled::kNotYet;
    case StatePuller::Merged::kLate:
      ++counts_.late_answers;
      fail_late();
      return Handled::kDone;
    case StatePuller::Merged::kBroken:
      state_ = State::kFailed;
      return Handled::kDone;
    case StatePuller::Merged::kDone:
      break;
  }
  questions_.pop();
  note_damage(puller_.next_slot(), answer.extensions);
  const std::optional<StatePuller::Brought> brought = puller_.advance(answer);
  if (!brought) {
    state_ = State::kFailed;
    return Handled::kDone;
  }
  throttle_.note_answer(answer.states.size(), answer.next_skip);
  if (!questions_.empty()) return Handled::kDone;
  throttle_.adapt_pulls(/*was_piece=*/brought != StatePuller::Brought::kStates);
  // The peer does not keep a state for much longer, and would begin with its first piece again.
  end_step(now, brought == StatePuller::Brought::kPiece ? questions_.answer_max_us() : kNever);
  return Handled::kDone;
}

bool PullRound::note_damage(SlotIndex slot, std::string_view extensions) {
  Damaged damaged;
  if (!read_extension(extensions, kDamagedTag, &damaged) || !damaged.is_damaged) return false;
  if (is_planted(PlantedFault::kTrustsDamaged)) return false;
  if (copy_ != nullptr) copy_->is_damaged = true;
  damage_.reported.insert(slot);
  if (damaged.has_omitted) damage_.omitted.insert(slot);
  // Nothing relies on a background pull, and a fetch goes to all replicas anyway.
  if (demand_.all || !demand_.dirty.empty() || demand_.slots.contains(slot)) {
    damage_.doubted.insert(slot);
    has_doubts_ = true;
  }
  return true;
}

void PullRound::handle_timeout(Now now) {
  if (questions_.empty()) {
    if (now.mono_us >= resume_us_) ask_next(now);
  } else if (questions_.is_late(now, questions_.asked_us())) {
    fail_late();
  }
}

int64_t PullRound::next_timeout() const {
  return questions_.empty() ? resume_us_ : questions_.asked_us() + questions_.answer_max_us() + 1;
}

}  // namespace dyno
