// SPDX-License-Identifier: Apache-2.0
//
// When the disk is synced apart from a write, and how that is hurried.
#include "src/storage/writing/sync_schedule.h"

#include <doctest/doctest.h>

namespace dyno::sync_schedule_test {
namespace {

TEST_CASE("a sync is due once a second while something is written, or when it is hurried") {
  SyncSchedule schedule;
  CHECK(!schedule.take_due(1));
  schedule.note_written();
  CHECK(schedule.take_due(1));
  CHECK(!schedule.take_due(SyncSchedule::kEveryUs));
  CHECK(schedule.take_due(SyncSchedule::kEveryUs + 1));
  schedule.hurry();
  CHECK(schedule.take_due(SyncSchedule::kEveryUs + 2));
  schedule.note_kept();
  CHECK(!schedule.is_pending());
  CHECK(!schedule.take_due(9 * SyncSchedule::kEveryUs));
}

}  // namespace
}  // namespace dyno::sync_schedule_test
