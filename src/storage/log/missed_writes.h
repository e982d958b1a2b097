// SPDX-License-Identifier: Apache-2.0
//
// What a failing disk has missed. Frames are kept in order, up to a limit. A *gap* follows them: of
// all later frames only the slots are known, which are to be written again from memory. Not
// thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <utility>

#include "ring/core/range_set.h"
#include "src/storage/log/dirty_slots.h"
#include "src/storage/log/frame_queue.h"

namespace dyno {

class MissedWrites {
 public:
  // Kept of what comes after a failure: enough for commands that were running. All that other nodes
  // write meanwhile could need far more room on a full disk than the state that results from it.
  static constexpr size_t kLaterBytesMax = size_t{1} << 20;

  // It must outlive this.
  explicit MissedWrites(const HashRule& rule) : rule_(rule) {}

  // Keeps the batches from `first` on, which the disk has refused, whatever their size.
  void keep_refused(const FrameQueue& queue, size_t first) { frames_.append_batches(queue, first); }
  // The failure begins, while so much more is queued. Sets the limit.
  void begin(size_t queued_bytes) {
    bytes_max_ = frames_.byte_count() + queued_bytes + kLaterBytesMax;
  }
  void add_batches(const FrameQueue& queue);
  void add(const FrameQueue::Append& more);
  void add_slots(const DirtySlots& slots) { slots_.add(slots); }
  // Makes the gap cover the frames that were kept.
  void keep_only_slots();
  // Forgets the slots for which is_wanted() is false.
  void keep_slots_if(const std::function<bool(SlotIndex)>& is_wanted);
  [[nodiscard]] bool are_all_slots(const std::function<bool(SlotIndex)>& holds) const;

  // The gap stays until end().
  [[nodiscard]] FrameQueue take_frames() { return std::exchange(frames_, {}); }
  [[nodiscard]] size_t byte_count() const { return frames_.byte_count(); }
  [[nodiscard]] const DirtySlots& slots() const { return slots_; }
  // The tokens that each FrameLog::keep_flushes() in the gap has named, by its database.
  [[nodiscard]] const std::map<int, RangeSet>& held_ranges() const { return held_ranges_; }
  // The disk has everything. REQUIRES: the frames are taken.
  void end();

 private:
  [[nodiscard]] bool keeps_frames();
  void add_slots_of(const FrameQueue& queue);
  void add_slots_of(FrameQueue::Batch batch);

  const HashRule& rule_;
  FrameQueue frames_;
  size_t bytes_max_ = 0;
  bool has_gap_ = false;
  DirtySlots slots_;
  std::map<int, RangeSet> held_ranges_;
};

}  // namespace dyno
