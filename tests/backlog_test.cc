// SPDX-License-Identifier: Apache-2.0
//
// For how long late writes keep a node from evicting.
#include "src/peers/backlog.h"

#include <doctest/doctest.h>

namespace dyno {
namespace {

constexpr int64_t kStartUs = 5'000'000;

TEST_CASE("a backlog ends some time after its last write") {
  Backlog backlog;
  CHECK_FALSE(backlog.counts(kStartUs));
  backlog.note_late_write(kStartUs);
  CHECK(backlog.counts(kStartUs + Backlog::kQuietUs - 1));
  CHECK_FALSE(backlog.counts(kStartUs + Backlog::kQuietUs));
}

TEST_CASE("a backlog that lasts no longer counts, but the next one does") {
  Backlog backlog;
  int64_t now_us = kStartUs;
  for (; now_us < kStartUs + 3 * Backlog::kLongestUs; now_us += Backlog::kQuietUs / 2) {
    backlog.note_late_write(now_us);
    CHECK(backlog.counts(now_us) == (now_us < kStartUs + Backlog::kLongestUs));
  }
  backlog.note_late_write(now_us + Backlog::kQuietUs);
  CHECK(backlog.counts(now_us + Backlog::kQuietUs));
}

}  // namespace
}  // namespace dyno
