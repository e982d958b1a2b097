// SPDX-License-Identifier: Apache-2.0
//
// What a write waits for before it may run, and what it leaves to others.
#include "ring/coordinator/write_arbiter.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::write_arbiter_test {
namespace {

struct Writer : CoordinatorParts {
  void ask() {
    (void)arbiter.stand_in(now, op);
    REQUIRE(arbiter.reserve_here(now, op));
    CHECK(arbiter.ask(now, op).empty());
  }
  // For a write of node 2 on the same key.
  int64_t reserve_for_other(int64_t since_ms) {
    const Compare compare{true, {{{0, name}, 0, 0}}};
    return arbiter.reserve_for(now, 2, compare, {1, 100}, since_ms);
  }

  const std::string name = key_with_origin(1);
  Operation& op = add(name + "=1");
};

TEST_CASE_FIXTURE(Writer,
                  "a write stands in when the origin's lease has ended, and bars new ones") {
  REQUIRE(leases.grant(now, 1));
  CHECK(!arbiter.is_settled(now, op.tokens));
  CHECK(arbiter.stand_in(now, op) == now.mono_us + Leases::kPromisedUs);
  CHECK(!leases.grant(now, 1));
  CHECK(counts.stood_in == 1);
}

TEST_CASE_FIXTURE(Writer, "an older write of another rack takes the slot, a younger one does not") {
  ask();
  CHECK(reserve_for_other(now.unix_ms + 1) == 0);
  CHECK(!arbiter.is_lost(op));
  CHECK(reserve_for_other(now.unix_ms - 1) != 0);
  CHECK(arbiter.is_lost(op));
  CHECK(!arbiter.begin_run(op));
}

TEST_CASE_FIXTURE(Writer, "a slow answer makes it ask for longer") {
  ask();
  CHECK(WriteArbiter::take_answer(now, op, true));
  now.mono_us += Reservations::kFirstUs;
  CHECK(!WriteArbiter::take_answer(now, op, true));
  CHECK(op.write.permit.reserves_us > Reservations::kFirstUs);
}

TEST_CASE_FIXTURE(Writer, "others are told to release the slot unless the outcome is unknown") {
  ask();
  SUBCASE("done") {
    op.outcome = Outcome::kDone;
  }
  SUBCASE("unknown") {
    op.outcome = Outcome::kUnknown;
  }
  arbiter.finish(op);
  CHECK(take(outbox.to_nodes[2]).size() == (op.outcome == Outcome::kDone ? 1 : 0));
  CHECK((!op.write.permit.has_asked && op.write.permit.stands_in.empty()));
}

}  // namespace
}  // namespace dyno::write_arbiter_test
