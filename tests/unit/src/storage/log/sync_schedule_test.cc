// SPDX-License-Identifier: Apache-2.0
//
// When the disk is synced apart from a write, and how that is hurried.
#include "src/storage/log/sync_schedule.h"

#include <doctest/doctest.h>

namespace dyno::sync_schedule_test {
namespace {

constexpr int64_t kEveryUs = SyncSchedule::kEveryUs;

TEST_CASE("a sync is due once a second while something is written, or when it is hurried") {
  SyncSchedule schedule;
  CHECK(!schedule.take_due(1));
  schedule.note_written();
  CHECK((schedule.take_due(1) && !schedule.is_pending()));
  schedule.note_written();
  CHECK(!schedule.take_due(kEveryUs));
  CHECK(schedule.take_due(kEveryUs + 1));
  schedule.note_written();
  schedule.hurry();
  CHECK(schedule.take_due(kEveryUs + 2));
  schedule.note_written();
  schedule.note_kept();
  CHECK(!schedule.is_pending());
  CHECK(!schedule.take_due(9 * kEveryUs));
}

}  // namespace
}  // namespace dyno::sync_schedule_test
