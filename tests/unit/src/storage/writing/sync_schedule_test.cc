// SPDX-License-Identifier: Apache-2.0
//
// When the disk is synced apart from a write, and how that is hurried.
#include "src/storage/writing/sync_schedule.h"

#include <doctest/doctest.h>

namespace dyno::sync_schedule_test {
namespace {

using enum SyncSchedule::Due;

constexpr int64_t kEveryUs = SyncSchedule::kEveryUs;
constexpr int64_t kEarlyUs = SyncSchedule::kPresyncAfterUs;
constexpr uint64_t kMuch = SyncSchedule::kPresyncBytesMin;
constexpr uint64_t kLittle = kMuch - 1;

TEST_CASE("a sync is due once a second while something is written, or when it is hurried") {
  SyncSchedule schedule;
  CHECK(schedule.take_due(1, kLittle, false) == kNothing);
  schedule.note_written();
  CHECK(schedule.take_due(1, kLittle, false) == kSync);
  CHECK(schedule.take_due(kEveryUs, kLittle, false) == kNothing);
  CHECK(schedule.take_due(kEveryUs + 1, kLittle, false) == kSync);
  schedule.hurry();
  CHECK(schedule.take_due(kEveryUs + 2, kLittle, false) == kSync);
  schedule.note_kept();
  CHECK(!schedule.is_pending());
  CHECK(schedule.take_due(9 * kEveryUs, kLittle, false) == kNothing);
}

TEST_CASE("a presync goes ahead of a large sync, and never delays it") {
  SyncSchedule schedule;
  schedule.note_written();
  REQUIRE(schedule.take_due(0, kMuch, false) == kSync);
  CHECK(schedule.take_due(kEarlyUs - 1, kMuch, false) == kNothing);
  CHECK(schedule.take_due(kEarlyUs, kMuch, false) == kPresync);
  CHECK(schedule.take_due(kEarlyUs + 1, kMuch, true) == kNothing);
  SUBCASE("it ends in time") {
    CHECK(schedule.take_due(kEarlyUs + 2, kMuch, false) == kSync);
    CHECK(schedule.take_due(kEveryUs, kMuch, false) == kNothing);
  }
  SUBCASE("it is late") {
    CHECK(schedule.take_due(kEveryUs, kMuch, true) == kSync);
    CHECK(schedule.take_due(kEveryUs + kEarlyUs, kMuch, true) == kNothing);
    CHECK(schedule.take_due(kEveryUs + kEarlyUs + 1, kMuch, false) == kPresync);
  }
}

}  // namespace
}  // namespace dyno::sync_schedule_test
