// SPDX-License-Identifier: Apache-2.0
//
// What remains of several requests to shut down, and when one can be aborted.
#include "src/server/shutdown_request.h"

#include <doctest/doctest.h>

namespace dyno::shutdown_request_test {

struct Rig {
  int wakes = 0;
  ShutdownRequest request{[this] { ++wakes; }};
};

TEST_CASE_FIXTURE(Rig, "a later request does not make an urgent one patient") {
  request.make(/*now=*/false);
  CHECK(!request.is_urgent());
  request.make(/*now=*/true);
  request.make(/*now=*/false);
  CHECK(request.is_urgent());
  CHECK(wakes == 3);
}

TEST_CASE_FIXTURE(Rig, "NOSAVE holds for one shutdown") {
  request.skip_save();
  CHECK(request.take_skip_save());
  CHECK(!request.take_skip_save());
}

TEST_CASE_FIXTURE(Rig, "a shutdown can be aborted only while the node stays") {
  CHECK(!request.abort());
  request.begin_stay();
  CHECK(request.abort());
  CHECK(request.is_aborted());
  CHECK(!request.end_stay());
  request.begin_stay();
  CHECK(request.end_stay());
  CHECK(!request.abort());
}

}  // namespace dyno::shutdown_request_test
