// SPDX-License-Identifier: Apache-2.0
//
// When the work between requests is due, and on which slots.
#include "src/network/loop/maintenance.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::maintenance_test {

struct Rig : LoopRig {
  Maintenance maintenance{executor, process, stats, 0, 1};
};

TEST_CASE_FIXTURE(LoopRig, "the threads' shares cover all slots, each once") {
  for (int index = 0; index < 3; ++index) {
    CHECK(!Maintenance(executor, process, stats, index, 3).run(now_ms, 3));
  }
  uint32_t next = 0;
  for (const auto& [begin, end] : process.expired) CHECK(begin == std::exchange(next, end));
  CHECK(next == kSlotCount);
}

TEST_CASE_FIXTURE(Rig, "expiry runs every 10 ms, and every millisecond while work is left") {
  CHECK(!maintenance.run(1000, 1));
  CHECK(!maintenance.run(1009, 1));
  CHECK(process.expired.size() == 1);
  process.has_more_to_expire = true;
  CHECK(maintenance.run(1010, 1));
  CHECK(maintenance.run(1011, 1));
  CHECK(stats.hurried_expiries == 2);
}

TEST_CASE_FIXTURE(Rig, "nothing waits for a clock that was set back") {
  CHECK(maintenance.takes_visit(5000));
  CHECK(!maintenance.takes_visit(5099));
  CHECK(!maintenance.run(5000, 1));
  maintenance.make_all_due();
  CHECK(maintenance.takes_visit(1000));
  CHECK(!maintenance.run(1000, 1));
  CHECK(process.expired.size() == 2);
}

}  // namespace dyno::maintenance_test
