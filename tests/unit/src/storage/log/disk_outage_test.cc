// SPDX-License-Identifier: Apache-2.0
//
// An outage of the disk with several attempts to end it.
#include "src/storage/log/disk_outage.h"

#include <doctest/doctest.h>

namespace dyno::disk_outage_test {
namespace {

TEST_CASE("an outage lasts from the first failure until the restoring has succeeded") {
  DiskOutage outage;
  CHECK(outage.fail("full", 1000));
  outage.begin_restoring();
  CHECK(!outage.is_failing());
  CHECK(outage.has_begun());
  CHECK(!outage.fail("broken", 1500));
  CHECK(outage.is_failing());
  CHECK(outage.reason() == "broken");
  CHECK(outage.since_ms() == 1000);
  outage.begin_restoring();
  CHECK(outage.end(3000) == 2000);
  CHECK(!outage.has_begun());
  CHECK(outage.reason().empty());
  CHECK(outage.fail("full", 4000));
  CHECK(outage.failures() == 3);
}

}  // namespace
}  // namespace dyno::disk_outage_test
