// SPDX-License-Identifier: Apache-2.0
//
// Which writes wait for room, and in which order they get it.
#include "ring/coordinator/write_throttle.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::write_throttle_test {
namespace {

// Has room for one write at a time.
struct Throttled : CoordinatorParts {
  Operation& queued(const std::string& command) {
    Operation& op = add(command);
    REQUIRE(!throttle.admit(now, op, 1));
    return op;
  }
  // Returns the write that gets its room.
  Operation* end(Operation& op) {
    throttle.leave(op);
    operations.erase(op);
    REQUIRE(throttle.has_vacated());
    Operation* next = nullptr;
    throttle.hand_on(now, [&](Operation& started) {
      REQUIRE(throttle.admit(now, started, 1));
      next = &started;
    });
    return next;
  }

  WriteThrottle throttle{
      {.large_bytes = 8, .bytes_min = 1, .bytes_max = 1}, replicas, operations, counts};
};

TEST_CASE_FIXTURE(Throttled, "only large writes for the same node wait for each other") {
  CHECK(throttle.admit(now, add("a=large!"), 1));
  CHECK(throttle.admit(now, add("a=1"), 1));
  CHECK(throttle.admit(now, add("large key?"), 1));
  CHECK(throttle.admit(now, add("a=large!"), 2));
  CHECK(queued("a=large!").phase() == Phase::kQueued);
  CHECK(counts.queued == 1);
}

TEST_CASE_FIXTURE(Throttled,
                  "writes that are in time come first, then the late ones from the back") {
  Operation& first = add("a=large!");
  REQUIRE(throttle.admit(now, first, 1));
  Operation& older = queued("b=large!");
  Operation& newer = queued("c=large!");
  now.mono_us += kTimeoutUs / 2 + 1;
  Operation& fresh = queued("d=large!");
  REQUIRE(end(first) == &fresh);
  REQUIRE(end(fresh) == &newer);
  REQUIRE(end(newer) == &older);
  CHECK(end(older) == nullptr);
}

}  // namespace
}  // namespace dyno::write_throttle_test
