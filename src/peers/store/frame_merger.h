// SPDX-License-Identifier: Apache-2.0
//
// Checks the frames that other nodes send, and merges them into the replica, for as long as a turn
// allows. Frames wait while their values are on disk, or while there is no room for them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/key_prefetch.h"
#include "engine/replica/merge.h"
#include "engine/replica/waiting_frames.h"
#include "ring/core/merge_store.h"
#include "src/peers/store/store_context.h"
#include "src/peers/store/taken_slots.h"

namespace dyno {

class FrameMerger : public MergeStore {
 public:
  FrameMerger(const StoreContext& context, TakenSlots& taken)
      : replica_(context.replica()), context_(context), taken_(taken) {}

  [[nodiscard]] bool has_time() override;
  size_t expect(std::span<const std::string_view> frames) override {
    return prefetch_merges(replica_, frames);
  }
  void ask_ahead(std::string_view frames) override;
  void note_written_at(Stamp stamp) override { oldest_write_ = std::min(oldest_write_, stamp); }
  [[nodiscard]] Applied apply(std::string_view frames, RackNumber writer) override {
    if (!has_time() || taken_.awaits_any_of(frames)) return {.refusal = Refusal::kNoTime};
    return has_room(frames) ? merge_all(frames, writer, context_.unix_ms()) : kLater;
  }
  [[nodiscard]] Applied apply_state(std::string_view frames) override {
    return has_room(frames) ? merge_all(frames, kNoWriter, context_.unix_ms()) : kLater;
  }
  // For states that this node has had a moment ago, and which therefore need no room.
  [[nodiscard]] Refusal put_back(std::string_view frames, int64_t unix_ms) {
    return merge_all(frames, kNoWriter, unix_ms).refusal;
  }
  // For a frame of a committed entry, which is skipped if it is no later than `dropped_until`. Adds
  // the tokens of keys that have to be pulled. False: the frame has to wait.
  [[nodiscard]] bool merge_committed(std::string_view frame, Stamp stamp, Stamp dropped_until,
                                     std::vector<Token>* unmerged);

  // From its next call on, apply() merges for this long, but at least a few frames. The time before
  // does not count: an unfinished batch is decoded again in each turn, which on a slow machine
  // would leave none for merging. Without this call there is no limit.
  void begin_turn(int64_t budget_us);
  // There was more to merge than the time allowed.
  [[nodiscard]] bool is_out_of_time() const { return is_out_of_time_; }
  // The oldest stamp that note_written_at() was told since the last call; UINT64_MAX if none.
  [[nodiscard]] Stamp take_oldest_write() { return std::exchange(oldest_write_, UINT64_MAX); }

 private:
  static inline const Applied kLater{.refusal = Refusal::kNotYet};
  static constexpr RackNumber kNoWriter = 0;  // The frames are states.

  [[nodiscard]] bool has_room(std::string_view frames);
  [[nodiscard]] Refusal read_next(std::string_view frame, RackNumber writer);
  [[nodiscard]] Applied merge_all(std::string_view frames, RackNumber writer, int64_t unix_ms);

  Replica& replica_;
  const StoreContext& context_;
  TakenSlots& taken_;
  std::vector<Delta> deltas_;           // Of the frame that merge_all() works on.
  std::vector<std::string_view> keys_;  // Applied::keys.
  WaitingFrames waiting_{replica_};
  std::optional<int64_t> budget_us_;
  int64_t turn_ends_us_ = 0;
  uint32_t merged_ = 0;        // Frames in this turn.
  bool merged_large_ = false;  // The last one took long.
  bool is_out_of_time_ = false;
  Stamp oldest_write_ = UINT64_MAX;
};

}  // namespace dyno
