// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/missed_writes.h"

#include "protocol/check.h"
#include "src/storage/log/foreign_flushes.h"

namespace dyno {

bool MissedWrites::keeps_frames() {
  if (frames_.byte_count() >= bytes_max_) has_gap_ = true;
  return !has_gap_;
}

void MissedWrites::add_batches(const FrameQueue& queue) {
  keeps_frames() ? frames_.append_batches(queue) : add_slots_of(queue);
}

void MissedWrites::add(const FrameQueue::Append& more) {
  if (keeps_frames()) return frames_.append(more);
  FrameQueue alone;
  alone.append(more);
  add_slots_of(alone);
}

void MissedWrites::keep_only_slots() {
  add_slots_of(take_frames());
  has_gap_ = true;
}

void MissedWrites::keep_slots_if(const std::function<bool(SlotIndex)>& is_wanted) {
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (slots_.changed[slot] && !is_wanted(slot)) slots_.changed.reset(slot);
  }
}

bool MissedWrites::are_all_slots(const std::function<bool(SlotIndex)>& holds) const {
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (slots_.changed[slot] && !holds(slot)) return false;
  }
  return true;
}

void MissedWrites::end() {
  DYNO_CHECK(frames_.empty());
  has_gap_ = false;
  slots_ = {};
  held_ranges_.clear();
}

void MissedWrites::add_slots_of(const FrameQueue& queue) {
  for (size_t i = 0; i < queue.batch_count(); ++i) add_slots_of(queue.batch(i));
}

void MissedWrites::add_slots_of(FrameQueue::Batch batch) {
  if (batch.replaced == FrameQueue::kForeignSlots) {
    const auto [held, db] = take_held_ranges(&batch.frames);
    RangeSet& always_held = held_ranges_.try_emplace(db, held).first->second;
    always_held = intersected(always_held, held);
  } else if (batch.replaced) {
    slots_.add(*batch.replaced, true);
  }
  std::vector<Delta> deltas;
  const auto add_frame = [&](std::string_view frame) {
    const std::string refused = read_frame(frame, &deltas);
    DYNO_CHECK(refused.empty());
    for (const Delta& delta : deltas) {
      // All flushes are written again in any case.
      if (!is_flush(delta)) slots_.add(hash_key(delta.key, rule_).slot(), false);
    }
  };
  for_each_queued(batch.frames, add_frame, [this](const RecordKey& key, const Change&) {
    if (key.slot != RecordKey::kOther) slots_.add(key.slot, true);
  });
}

}  // namespace dyno
