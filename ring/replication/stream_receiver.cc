// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/stream_receiver.h"

#include <limits>
#include <utility>

#include "protocol/check.h"
#include "protocol/peer_codec.h"
#include "ring/core/planted_fault.h"

namespace dyno {

void StreamReceiver::link_up() {
  is_stopped_ = refusal_due_ = false;
  held_acks_.clear();
  lacking_ = {};
}

std::vector<StreamReceiver::NumberedFrame> StreamReceiver::receive(const Batch& batch) {
  std::vector<NumberedFrame> fresh;
  if (is_stopped_) return fresh;
  uint64_t room = std::numeric_limits<uint64_t>::max() - batch.frames.size();
  if (batch.first == 0 || batch.first > next_ || batch.first > room) {
    gap_ = ack_due_ = true;
    return fresh;
  }
  uint64_t end = batch.first + batch.frames.size();
  for (uint64_t number = next_; number < end; ++number) {
    fresh.push_back({number, batch.frames[number - batch.first]});
  }
  if (!batch.frames.empty()) ack_due_ = is_known_ = true;
  if (batch.has_mark && (dirty_.empty() || is_planted(PlantedFault::kMarksWhileDirty))) {
    is_known_ = true;
    // The mark of an older batch covers fewer frames, and is still true.
    if (!mark_ || batch.watermark >= mark_->watermark) {
      mark_ = {batch.watermark, batch.published};
      mark_end_ = end;
    }
  }
  return fresh;
}

void StreamReceiver::applied(uint64_t number) {
  DYNO_CHECK(number == next_);
  ++next_;
}

bool StreamReceiver::refuse(uint64_t number, std::string_view reason) {
  DYNO_CHECK(number == next_);
  is_stopped_ = refusal_due_ = true;
  refusal_ = reason;
  return std::exchange(refused_, number) != number;
}

bool StreamReceiver::reset(const Reset& reset) {
  SlotSet dirty;
  Hints hints;
  if (reset.next == 0 || (is_known_ && reset.next < next_) || reset.epoch < epoch_ ||
      !dirty.from_bytes(reset.dirty) || !read_extension(reset.extensions, kHintsTag, &hints)) {
    return false;
  }
  is_known_ = true;
  next_ = reset.next;
  epoch_ = reset.epoch;
  dirty_ = dirty;
  last_hint_ = hints.last;
  mark_.reset();
  gap_ = is_stopped_ = refusal_due_ = false;
  return true;
}

bool StreamReceiver::cleaned(uint64_t epoch) {
  if (epoch != epoch_ || dirty_.empty()) return false;
  dirty_.clear();
  return true;
}

std::optional<StreamReceiver::Mark> StreamReceiver::take_mark() {
  if (next_ < mark_end_) mark_.reset();
  return std::exchange(mark_, std::nullopt);
}

std::optional<Ack> StreamReceiver::take_ack(LogDisk* log) {
  // The sender would not even begin a write that needs this node's ack.
  if (was_unlogged_ && !log->is_failing()) ack_due_ = std::exchange(was_unlogged_, false);
  // A leader sends no frames, and has to learn it nevertheless.
  if (is_known_ && !was_unlogged_ && held_acks_.empty() && log != nullptr && log->is_failing()) {
    ack_due_ |= log->end() == 0 || !log->has(log->end());
  }
  if (ack_due_ && held_acks_.size() < kHeldAcksMax) {
    ack_due_ = false;
    const bool waits = log != nullptr && !is_planted(PlantedFault::kAcksBeforeSync);
    held_acks_.push_back({waits ? log->end() : 0,
                          {next_ - 1, std::exchange(gap_, false), std::exchange(dominated_, {})},
                          lacking_});
  }
  if (held_acks_.empty()) return std::nullopt;
  HeldAck& first = held_acks_.front();
  const bool is_pending = log != nullptr && !log->has(first.logged);
  const bool fails = log != nullptr && log->is_failing();
  if (is_pending && !fails) return std::nullopt;
  // An ack that waits for no disk still promises that the frames are on their way there.
  Unlogged unlogged{fails && (is_pending || first.logged == 0)};
  was_unlogged_ = unlogged.is_unlogged;
  ack_extensions_.clear();
  if (unlogged.is_unlogged) append_extension(kUnloggedTag, unlogged, &ack_extensions_);
  if (first.lacking != Lacking{}) append_extension(kLackingTag, first.lacking, &ack_extensions_);
  Ack ack = std::move(first.ack);
  ack.extensions = ack_extensions_;
  held_acks_.pop_front();
  return ack;
}

std::optional<RefusedFrame> StreamReceiver::take_refusal() {
  if (!held_acks_.empty() || !std::exchange(refusal_due_, false)) return std::nullopt;
  return RefusedFrame{refused_, refusal_};
}

std::string StreamReceiver::describe() const {
  std::string text = "next " + std::to_string(next());
  if (is_stopped_) text += " refused";
  if (!dirty_.empty()) {
    text += " dirty " + std::to_string(dirty_.size()) + " epoch " + std::to_string(epoch_);
  }
  return text;
}

}  // namespace dyno
