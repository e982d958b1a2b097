// SPDX-License-Identifier: Apache-2.0
//
// The steps that follow from what the other racks answer.
#include "ring/coordinator/quorum_runner.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::quorum_runner_test {
namespace {

struct Rounds : CoordinatorParts {
  QuorumRunner runner{replicas,     operations, arbiter, repair, acks,
                      dependencies, store,      &log,    counts};
  const CompareAnswer empty_key{{{0, 0, {}}}};
};

TEST_CASE_FIXTURE(Rounds, "a safe read is answered when a majority holds what it shows") {
  store.registers["a"] = {500, "new"};
  replicas.link_down(2);
  Operation& op = add("a?", Level::kDcSafeQuorum);
  CHECK(runner.begin(now, op) == NextStep::kWait);
  CHECK(runner.handle_answer(now, op, 1, {{{400, 0, "a=old@400;"}}}) == NextStep::kRun);
  run(op);
  CHECK(runner.ran(now, op) == NextStep::kWait);
  CHECK(op.phase() == Phase::kHolding);
  CHECK(runner.handle_held(now, op, 1, true) == NextStep::kFinish);
  CHECK((op.outcome == Outcome::kDone && op.reply == "new"));
}

TEST_CASE_FIXTURE(Rounds, "a read whose key has changed meanwhile compares again") {
  replicas.link_down(2);
  Operation& op = add("a?");
  CHECK(runner.begin(now, op) == NextStep::kWait);
  CHECK(runner.handle_answer(now, op, 1, empty_key) == NextStep::kRun);
  store.registers["a"] = {500, "new"};
  run(op);
  CHECK(runner.ran(now, op) == NextStep::kWait);
  CHECK((op.phase() == Phase::kComparing && counts.asked_whole == 1));
}

TEST_CASE_FIXTURE(Rounds, "a write that loses its racks before it runs is not applied") {
  Operation& op = add(key_with_origin(0) + "=1");
  CHECK(runner.begin(now, op) == NextStep::kWait);
  CHECK(op.is_reserving());
  CHECK(runner.lose(now, op, 1) == NextStep::kWait);
  CHECK(runner.lose(now, op, 2) == NextStep::kFinish);
  CHECK((op.outcome == Outcome::kNotApplied && op.reply.starts_with("-NOREPLICAS")));
}

TEST_CASE_FIXTURE(Rounds, "a write gives way to the origin that has its slot") {
  Operation& op = add(key_with_origin(1) + "=1");
  const Reservations::Asker older{now.unix_ms - 1, replicas.rack_of(1)};
  REQUIRE(leases.reservations().reserve(now, op.tokens, older, kTimeoutUs, 1) != 0);
  CHECK(runner.begin(now, op) == NextStep::kRoute);
}

TEST_CASE_FIXTURE(Rounds, "a write that changes nothing goes on as a confirmation") {
  store.registers["a"] = {500, "1"};
  store.unchanged = {"a"};
  Operation& op = add("a=1");
  run(op);
  CHECK(runner.ran(now, op) == NextStep::kWait);
  CHECK((op.is_confirming() && op.phase() == Phase::kComparing));
  CHECK(runner.give_up(op) == NextStep::kFinish);
  CHECK(op.outcome == Outcome::kUnknown);
}

}  // namespace
}  // namespace dyno::quorum_runner_test
