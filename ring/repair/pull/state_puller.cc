// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/state_puller.h"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "protocol/check.h"

namespace dyno {

void StatePuller::add(WantedKeys keys) {
  if (!keys.hashes.empty()) slots_.push_back({std::move(keys)});
}

void StatePuller::ask(Now now, PullThrottle& throttle, PullQuestions& questions) {
  DYNO_CHECK(!slots_.empty() && merged_bytes_ == 0);
  // States in pieces come first, one at a time, and the latest first: the other node keeps only the
  // one that it was last asked for.
  const auto begun = std::find_if(slots_.rbegin(), slots_.rend(),
                                  [](const Slot& slot) { return slot.pieces.is_begun(); });
  if (begun != slots_.rend()) std::swap(slots_.front(), *begun);
  const PullThrottle::Step step = throttle.begin_pulls(begun != slots_.rend());
  size_t count = 0;
  for (size_t keys = 0; count < std::min(step.questions, slots_.size()) && keys < step.keys;) {
    Slot& slot = slots_[count++];
    slot.asked =
        std::min({step.keys_each, slot.keys.hashes.size() - slot.pulled, step.keys - keys});
    keys += slot.asked;
  }
  const Room room{static_cast<uint32_t>(throttle.room_bytes(count))};
  for (size_t i = 0; i < count; ++i) ask_for(now, slots_[i], room, questions);
}

void StatePuller::ask_for(Now now, Slot& slot, Room room, PullQuestions& questions) {
  const WantedKeys& keys = slot.keys;
  DYNO_CHECK(slot.asked > 0 && slot.pulled + slot.asked <= keys.hashes.size());
  const auto hashes = std::span(keys.hashes).subspan(slot.pulled, slot.asked);
  std::string extensions;
  StatePart part{slot.part};
  append_extension(kPartTag, part, &extensions);
  slot.pieces.ask(now, questions.answer_max_us(), &extensions);
  if (room.bytes < PullLimits::kFlightBytes) append_extension(kRoomTag, room, &extensions);
  Pull pull{keys.slot, keys.range.first, keys.range.last, {hashes.begin(), hashes.end()}};
  pull.extensions = extensions;
  questions.ask(now, MessageKind::kPull, pull);
}

StatePuller::Merged StatePuller::merge(Now now, const PullAnswer& answer,
                                       const PullQuestions& questions) {
  DYNO_CHECK(!slots_.empty());
  StatePieces& pieces = slots_.front().pieces;
  if (!pieces.take(answer, questions.asked_us())) return Merged::kBroken;
  std::string_view states = answer.states;
  if (pieces.is_begun()) {
    if (pieces.has_all() && pieces.is_unconfirmed() && questions.is_late(now, pieces.begun_us())) {
      return Merged::kLate;
    }
    states = pieces.has_all() ? pieces.bytes() : "";
  }
  const MergeStore::Applied applied = store_.apply_state(states.substr(merged_bytes_));
  const bool is_refused = applied.refusal == MergeStore::Refusal::kBroken ||
                          applied.refusal == MergeStore::Refusal::kTooEarly;
  if (is_refused || applied.passed_over) {
    lacks_states_ = true;
    ++counts_.refused_answers;
  }
  if (applied.refusal == MergeStore::Refusal::kNotYet) {
    merged_bytes_ += applied.taken;
    return Merged::kNotYet;
  }
  merged_bytes_ = 0;
  return Merged::kDone;
}

std::optional<StatePuller::Brought> StatePuller::advance(const PullAnswer& answer) {
  DYNO_CHECK(!slots_.empty() && merged_bytes_ == 0);
  Slot slot = std::move(slots_.front());
  slots_.pop_front();
  const Brought brought = !slot.pieces.is_begun() ? Brought::kStates
                          : slot.pieces.has_all() ? Brought::kLastPiece
                                                  : Brought::kPiece;
  StatePart part;
  const bool is_good = read_extension(answer.extensions, kPartTag, &part) &&
                       answer.next_skip <= slot.asked &&
                       (answer.next_skip != 0 || !part.place.empty() || brought == Brought::kPiece);
  if (!is_good) return std::nullopt;
  slot.pulled += answer.next_skip;
  if (brought != Brought::kPiece) {
    slot.part = part.place;
    slot.pieces.clear();
  }
  counts_.keys_pulled += answer.next_skip;
  counts_.bytes_pulled += answer.states.size();
  if (slot.pulled < slot.keys.hashes.size()) slots_.push_back(std::move(slot));
  return brought;
}

}  // namespace dyno
