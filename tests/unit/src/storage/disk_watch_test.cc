// SPDX-License-Identifier: Apache-2.0
//
// When a disk counts as stalled, and when other racks are to take over.
#include "src/storage/disk_watch.h"

#include <doctest/doctest.h>

namespace dyno::disk_watch_test {
namespace {

constexpr int64_t kLookUs = 100'000;

struct Disk {
  // So many syncs, each of so many looks. Returns whether it was ever stalled meanwhile.
  bool sync(int count, int looks) {
    bool was_stalled = false;
    for (int i = 0; i < count * looks; ++i) {
      watch.look({.waited_us = i % looks * kLookUs, .forwards = forwards});
      was_stalled |= watch.is_stalled();
    }
    return was_stalled;
  }

  DiskWatch watch;
  uint64_t forwards = 0;
};

TEST_CASE_FIXTURE(Disk, "a disk is not stalled by syncs of less than two seconds, or by a pause") {
  CHECK_FALSE(sync(100, 19));
  watch.look({.waited_us = 100 * DiskWatch::kLateUs});
  CHECK_FALSE(watch.is_stalled());
}

TEST_CASE_FIXTURE(Disk, "a stalled disk has to keep up for a while") {
  SUBCASE("after one long sync") {
    CHECK(sync(1, 32));
  }
  SUBCASE("after several slow ones") {
    CHECK_FALSE(sync(1, 25));
    CHECK(sync(5, 25));
  }
  (void)sync(20, 12);
  (void)sync(DiskWatch::kTrialLooks - 1, 1);
  CHECK(watch.is_stalled());
  (void)sync(1, 1);
  CHECK_FALSE(watch.is_stalled());
}

TEST_CASE_FIXTURE(Disk, "other racks take over from a busy disk only if they send requests") {
  ++forwards;
  (void)sync(DiskWatch::kAskedLooks, 1);
  CHECK(sync(1, 50));
  CHECK_FALSE(watch.needs_relief());
  ++forwards;
  // Once they have been told, they send no more.
  (void)sync(DiskWatch::kAskedLooks, 50);
  CHECK(watch.needs_relief());
  (void)sync(DiskWatch::kTrialLooks, 1);
  CHECK_FALSE(watch.needs_relief());
}

TEST_CASE_FIXTURE(Disk, "they always take over from one that hangs") {
  (void)sync(1, DiskWatch::kHungUs / kLookUs + 2);
  CHECK(watch.needs_relief());
}

}  // namespace
}  // namespace dyno::disk_watch_test
