// SPDX-License-Identifier: Apache-2.0
//
// The end of a stream's log (stream_sender.h) when memory has no room for it: a queue of frames,
// most of them on disk. It remembers their slots, so that losing a segment only costs a repair.
//
//   segment := entry*                     in the encoding of peer_codec.h
//   entry   := order:u64 stamp:u64 tokens:list of u32 frame:bytes
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "ring/core/frame.h"
#include "ring/core/hint_disk.h"
#include "ring/core/slot_set.h"

namespace dyno {

struct ShelfLimits {
  size_t disk_bytes_max = 0;  // 0: the shelf takes nothing.
  size_t segment_bytes = size_t{256} << 10;
};

class HintShelf {
 public:
  // Without a disk the shelf takes nothing.
  HintShelf(const ShelfLimits& limits, HintDisk* disk) : limits_(limits), disk_(disk) {}

  // False if there is no room. The frame counts all the same, and the shelf must be cleared.
  [[nodiscard]] bool push(const OrderedFrame& entry);
  // Takes the oldest segment's frames. After kLost the shelf must be cleared. REQUIRES: !empty().
  [[nodiscard]] HintDisk::Read pop(std::vector<OrderedFrame>* frames);
  void clear();

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] uint64_t size() const { return size_; }
  // Of all frames since the shelf was last empty.
  [[nodiscard]] const SlotSet& slots() const { return slots_; }
  [[nodiscard]] size_t memory_bytes() const { return open_.size(); }
  [[nodiscard]] size_t disk_bytes() const { return disk_bytes_; }

 private:
  const ShelfLimits limits_;
  HintDisk* const disk_;
  std::deque<HintDisk::SegmentId> segments_;
  std::string open_;  // The latest segment, until it is full.
  uint64_t size_ = 0;
  size_t disk_bytes_ = 0;
  SlotSet slots_;
};

}  // namespace dyno
