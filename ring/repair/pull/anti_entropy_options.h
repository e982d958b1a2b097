// SPDX-License-Identifier: Apache-2.0
//
// What the parts of anti-entropy (anti_entropy.h) have in common: settings, counters, and the
// limits on which the node that pulls and the one that answers agree.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"
#include "ring/repair/pull/pull_window.h"

namespace dyno {

struct AntiEntropyOptions {
  StateAge age;
  int64_t background_us = 10'000 * kMicrosPerMs;  // Between background pulls.
  int64_t bytes_per_second = int64_t{64} << 20;   // Of states pulled from one peer.
  int64_t wan_bytes_per_second = 0;               // From another data center, if less; 0: the same.
  int64_t move_bytes_per_second = int64_t{64} << 20;  // While a range is copied; 0: no limit.
  size_t piece_bytes = size_t{1} << 20;  // Larger answers are sent in pieces of this size.
};

struct AntiEntropyCounts {
  uint64_t pulls = 0;  // Completed ones.
  uint64_t aborted = 0;
  uint64_t slots_differed = 0;
  uint64_t slots_busy = 0;  // They differed, but were left to the streams.
  uint64_t keys_pulled = 0;
  uint64_t bytes_pulled = 0;
  uint64_t late_answers = 0;
  uint64_t refused_answers = 0;  // With states that cannot be merged.
};

struct PullLimits {
  static constexpr uint32_t kChunkSlots = 256;
  static constexpr size_t kRanges = 16;  // Per question, each of kChunkSlots slots at most.
  // Of one answer: as much as can be read, sent and merged while clients wait.
  static constexpr size_t kPullBytes = size_t{256} << 10;
  // Of all answers in flight.
  static constexpr size_t kFlightBytes = PullWindow::kMostBytes;
  static constexpr size_t kFlightBytesMin = size_t{4} << 10;
  // An answer's share of the bytes that may be in flight.
  static constexpr size_t kPullsInFlight = kFlightBytes / kPullBytes;
};

}  // namespace dyno
