// SPDX-License-Identifier: Apache-2.0
//
// Frames that wait for values from disk (missing_values.h), from one try to the next.
//
// A frame is merged when all its values are in memory. If they do not fit together, the first ones
// leave again while it waits for the others. So after kAsksMax tries that had to request values
// anew, it is merged and logged key by key, a flush by ranges of tokens, and commands here may see
// a part of it.
//
// Frames are told apart by their heads, which have size and checksum. One that is forgotten begins
// again, which is harmless. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/merge.h"
#include "engine/replica/replica.h"

namespace dyno {

class WaitingFrames {
 public:
  static constexpr uint32_t kAsksMax = 8;

  explicit WaitingFrames(Replica& replica) : replica_(replica) {}

  // Whether the first of these frames has waited.
  [[nodiscard]] bool contains(std::string_view frames) const {
    return index_of(frames) < waiting_.size();
  }
  // As merge() of merge.h, for deltas that were read from `frame`, which it logs.
  [[nodiscard]] MergeOutcome merge(std::string_view frame, const std::vector<Delta>& deltas,
                                   FrameOrigin origin, int64_t unix_ms,
                                   int64_t as_of_ms = INT64_MAX);

 private:
  // At most one or two for each link wait.
  static constexpr size_t kFramesMax = 64;
  static constexpr size_t kAskedAhead = 64;
  static constexpr uint32_t kFlushParts = 256;

  struct Waiting {
    std::string head;
    uint32_t asks = 0;
    // Once it goes key by key: how many are merged, and the largest stamp that beat one.
    size_t merged = 0;
    Stamp dominated = 0;
    uint32_t flushed = 0;  // Of the kFlushParts of the next one, if that is a flush.
  };

  // The number of frames if it is none of them.
  [[nodiscard]] size_t index_of(std::string_view frames) const;
  [[nodiscard]] MergeOutcome merge_singly(Waiting& waiting, const std::vector<Delta>& parts,
                                          FrameOrigin origin, int64_t unix_ms, int64_t as_of_ms);
  // Writes the delta, or its next part, which may be empty. Returns whether that is the last.
  bool write_next(const Waiting& waiting, const Delta& delta, FrameWriter* frame) const;

  Replica& replica_;
  std::vector<Waiting> waiting_;  // Oldest first.
};

}  // namespace dyno
