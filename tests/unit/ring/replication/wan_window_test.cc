// SPDX-License-Identifier: Apache-2.0
//
// The window of a stream over a model of a line: it fills the line, and keeps the queue short.
// And the round trip that it builds on.
#include "ring/replication/wan_window.h"

#include <doctest/doctest.h>

#include <deque>

#include "ring/core/round_trip.h"

namespace dyno::wan_window_test {
namespace {

constexpr size_t kLimitBytes = size_t{4} << 20;
constexpr size_t kFrameBytes = 1000;
constexpr int64_t kSecondUs = 1000 * kMicrosPerMs;

struct Result {
  int64_t bytes_per_second = 0;
  int64_t queue_us = 0;
};

// A writer that always has more. The figures are those of the tenth second.
Result flood(int64_t bytes_per_second, int64_t round_trip_us) {
  WanWindow window({0, 0}, kLimitBytes);
  std::deque<int64_t> acks_us;
  int64_t now_us = 0;
  int64_t free_us = 0;
  Result result;
  for (size_t acked = 0; now_us < 10 * kSecondUs; acked = kFrameBytes) {
    for (size_t room = window.update({now_us, 0}, round_trip_us, acked, true);
         acks_us.size() * kFrameBytes < room;) {
      free_us = std::max(free_us, now_us) + int64_t{kFrameBytes} * kSecondUs / bytes_per_second;
      acks_us.push_back(free_us + round_trip_us);
    }
    result.queue_us = free_us - now_us;
    now_us = acks_us.front();
    acks_us.pop_front();
    if (now_us >= 9 * kSecondUs) result.bytes_per_second += kFrameBytes;
  }
  return result;
}

TEST_CASE("the line is full, and the queue in front of it short") {
  for (int64_t rate : {200'000, 1'000'000, 5'000'000}) {
    for (int64_t round_trip_ms : {1, 100, 300}) {
      CAPTURE(rate);
      CAPTURE(round_trip_ms);
      const Result result = flood(rate, round_trip_ms * kMicrosPerMs);
      CHECK(result.bytes_per_second >= rate * 99 / 100);
      CHECK(result.queue_us < (350 + 5 * round_trip_ms / 2) * kMicrosPerMs);
    }
  }
}

TEST_CASE("it outlasts a pause of the writers, but not one of the line") {
  WanWindow window({0, 0}, kLimitBytes);
  const size_t large = window.update({1, 0}, 0, kLimitBytes / 2, true);
  CHECK(window.update({10 * kSecondUs, 0}, 0, 0, false) > large * 9 / 10);
  CHECK(window.update({20 * kSecondUs, 0}, 0, 0, true) == WanWindow::kFirstBytes);
}

TEST_CASE("the round trip passes over a burst, and follows a lasting change up to a bound") {
  RoundTrip trip;
  Now now{0, 0};
  const auto after = [&](int seconds, int64_t took_ms) {
    for (int i = 0; i < seconds; ++i, now.mono_us += kSecondUs) {
      trip.note(now, took_ms * kMicrosPerMs);
    }
    return trip.least_us() / kMicrosPerMs;
  };
  CHECK(after(20, 50) == 50);
  CHECK(after(4, 300) == 50);
  CHECK(after(7, 300) == 300);
  CHECK(after(20, 2000) == RoundTrip::kRiseMaxUs / kMicrosPerMs);
  CHECK(after(1, 60) == 60);
}

}  // namespace
}  // namespace dyno::wan_window_test
