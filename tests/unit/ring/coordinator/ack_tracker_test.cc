// SPDX-License-Identifier: Apache-2.0
//
// Which write an acknowledgement is for.
#include "ring/coordinator/ack_tracker.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::ack_tracker_test {
namespace {

TEST_CASE_FIXTURE(CoordinatorParts,
                  "each frame is taken once, in order, unless its write has ended") {
  Operation& ended = written("a=1");
  acks.send(ended);
  Operation& op = written("b=1");
  op.frames.push_back(op.frames.front());
  acks.send(op);
  operations.erase(ended);
  CHECK(op.tally.owed_by(1)->answers == 2);
  CHECK(!acks.take(1, 1));
  const AckTracker::Acked first = acks.take(1, 3).value_or(AckTracker::Acked{});
  const AckTracker::Acked second = acks.take(1, 3).value_or(AckTracker::Acked{});
  CHECK((first.op == &op && first.number == 2 && !first.is_last));
  CHECK((second.op == &op && second.is_last));
  CHECK(!acks.take(1, 3));
  CHECK(acks.take(2, 3));
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "frames are stamped anew once, and the former ones no longer count") {
  constexpr Stamp kLater = 5000;
  Operation& op = written("a=1", Level::kDcSafeQuorum);
  acks.send(op);
  REQUIRE(acks.restamp(op, kLater));
  CHECK(op.frames.front()->stamp > kLater);
  acks.send(op);
  CHECK(!acks.take(2, 1));
  CHECK(acks.take(2, 2));
  CHECK(!acks.restamp(op, 2 * kLater));
}

}  // namespace
}  // namespace dyno::ack_tracker_test
