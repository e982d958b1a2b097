// SPDX-License-Identifier: Apache-2.0
//
// When a disk counts as stalled, and when no longer.
#include "src/storage/disk_watch.h"

#include <doctest/doctest.h>

namespace dyno {
namespace {

struct Disk {
  // So many writes, of which each waits for so many looks. Returns how often the verdict changed.
  int take(int writes, int looks) {
    int changes = 0;
    for (int i = 0; i < writes; ++i) {
      ++since_us;
      for (int look = 0; look <= looks; ++look) changes += watch.look(since_us) ? 1 : 0;
    }
    return changes;
  }

  DiskWatch watch;
  int64_t since_us = 0;
};

TEST_CASE_FIXTURE(Disk, "a disk that is idle or merely slow is not stalled") {
  for (int i = 0; i < 2 * DiskWatch::kStalledLooks; ++i) CHECK_FALSE(watch.look(0));
  CHECK(take(10, DiskWatch::kStalledLooks - 1) == 0);
  CHECK_FALSE(watch.is_stalled());
}

TEST_CASE_FIXTURE(Disk, "a stalled disk has to keep up for a while") {
  CHECK(take(1, DiskWatch::kStalledLooks) == 1);
  CHECK(take(50, DiskWatch::kLateLooks) == 0);
  CHECK(take(DiskWatch::kTrialLooks - 1, 0) == 0);
  CHECK(watch.is_stalled());
  CHECK(take(1, 0) == 1);
  CHECK_FALSE(watch.is_stalled());
}

}  // namespace
}  // namespace dyno
