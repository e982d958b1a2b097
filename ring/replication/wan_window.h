// SPDX-License-Identifier: Apache-2.0
//
// How many bytes a stream to another data center may have on their way: about as many as were
// acknowledged in the last *span* of time, which is somewhat longer than a round trip.
//
// A line that is slower than the writers is then full, but what waits in front of it takes no
// longer than a span, however many streams share it. Buffers of the kernel would hold seconds:
// heartbeats and acks would come so late that nodes count as down and gateways as stuck, and all
// that is sent again for this would keep the line full for good. On a line with room the window
// grows with each round trip, as in TCP's slow start. While the writers do not fill it, it shrinks
// only slowly: that says nothing about the line, and the next burst need not begin anew.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"

namespace dyno {

class WanWindow {
 public:
  // The least window is what TCP, too, sends at once, and what a slow line holds.
  static constexpr int64_t kFirstBytes = 16 << 10;
  static constexpr int64_t kSlowBytesPerMs = 256;
  static constexpr int64_t kQueueUs = 250 * kMicrosPerMs;
  static constexpr int64_t kMemoryUs = 300'000 * kMicrosPerMs;

  // `limit_bytes` is the stream's own bound. A quarter of it is left for the frames that streams
  // share beyond their windows (gateways.h).
  WanWindow(Now now, size_t limit_bytes) : limit_bytes_(limit_bytes), updated_us_(now.mono_us) {}

  // Called for every ack, and now and then without one. `was_full`: frames have waited for room.
  // Returns the window.
  [[nodiscard]] size_t update(Now now, int64_t round_trip_us, size_t acked_bytes, bool was_full) {
    const int64_t span_us = kQueueUs + 2 * round_trip_us;
    const auto passed_us = static_cast<double>(now.mono_us - updated_us_);
    const auto kept = [&](int64_t us) { return std::exp(-passed_us / static_cast<double>(us)); };
    updated_us_ = now.mono_us;
    recent_bytes_ = recent_bytes_ * kept(span_us) + static_cast<double>(acked_bytes);
    proven_bytes_ = std::max(proven_bytes_ * kept(was_full ? span_us : kMemoryUs), recent_bytes_);
    const auto least_bytes =
        static_cast<size_t>(kFirstBytes + kSlowBytesPerMs * round_trip_us / kMicrosPerMs);
    const size_t quarter = limit_bytes_ / 4;
    return std::min(std::min(least_bytes, quarter) + static_cast<size_t>(proven_bytes_),
                    limit_bytes_ - quarter);
  }

 private:
  size_t limit_bytes_;
  int64_t updated_us_;
  double recent_bytes_ = 0;
  double proven_bytes_ = 0;  // The most that recent_bytes_ was, fading.
};

}  // namespace dyno
