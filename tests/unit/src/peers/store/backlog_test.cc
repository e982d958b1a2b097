// SPDX-License-Identifier: Apache-2.0
//
// For how long late writes keep a node from evicting.
#include "src/peers/store/backlog.h"

#include <doctest/doctest.h>

namespace dyno::backlog_test {
namespace {

constexpr int64_t kStartUs = 5'000'000;
constexpr int64_t kLagMs = 2000;

TEST_CASE("a backlog ends some time after its last write") {
  Backlog backlog;
  CHECK_FALSE(backlog.counts(kStartUs));
  backlog.note_late_write(kStartUs, kLagMs);
  CHECK(backlog.counts(kStartUs + Backlog::kQuietUs - 1));
  CHECK_FALSE(backlog.counts(kStartUs + Backlog::kQuietUs));
}

TEST_CASE("a backlog that lasts no longer counts, but the next one does") {
  Backlog backlog;
  int64_t now_us = kStartUs;
  for (; now_us < kStartUs + 3 * Backlog::kLongestUs; now_us += Backlog::kQuietUs / 2) {
    backlog.note_late_write(now_us, kLagMs);
    CHECK(backlog.counts(now_us) == (now_us < kStartUs + Backlog::kLongestUs));
  }
  backlog.note_late_write(now_us + Backlog::kQuietUs, kLagMs);
  CHECK(backlog.counts(now_us + Backlog::kQuietUs));
}

TEST_CASE("its seconds begin when the node may evict") {
  Backlog backlog;
  int64_t now_us = kStartUs;
  for (; now_us < kStartUs + 3 * Backlog::kLongestUs; now_us += Backlog::kQuietUs / 2) {
    backlog.note_late_write(now_us, kLagMs, /*may_evict=*/false);
  }
  backlog.note_late_write(now_us, kLagMs);
  CHECK(backlog.counts(now_us));
}

TEST_CASE("the lag is that of the slowest stream, until it has caught up") {
  constexpr int64_t kStepUs = Backlog::kQuietUs / 10;
  Backlog backlog;
  int64_t now_us = kStartUs;
  for (int step = 0; now_us < kStartUs + 3 * Backlog::kLongestUs; now_us += kStepUs, ++step) {
    backlog.note_late_write(now_us, step % 9 == 0 ? 20 * kLagMs : kLagMs);
    CHECK(backlog.lag_ms(now_us) == 20 * kLagMs);
  }
  for (int step = 0; step < 20; now_us += kStepUs, ++step) backlog.note_late_write(now_us, kLagMs);
  CHECK(backlog.lag_ms(now_us) == kLagMs);
  CHECK(backlog.lag_ms(now_us + Backlog::kQuietUs) == 0);
}

}  // namespace
}  // namespace dyno::backlog_test
