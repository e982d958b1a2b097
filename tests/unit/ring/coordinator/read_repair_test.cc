// SPDX-License-Identifier: Apache-2.0
//
// Whom a read asks, and which answers it merges.
#include "ring/coordinator/read_repair.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::read_repair_test {
namespace {

struct Reader : CoordinatorParts {
  Reader() {
    set_state(2, NodeState::kFenced);
    op.enter(Phase::kComparing);
    op.asked_us = now.mono_us;
    op.tally.begin(replicas, op.request.level);
    op.tally.expect_owners(replicas, op.tokens, /*write=*/false);
    repair.ask_more(now, op, /*all=*/false);
    id = take_one(outbox.to_nodes[1], MessageKind::kCompare).id;
  }

  Operation& op = add("a?");
  uint64_t id = 0;
  const CompareAnswer newer{{{500, 0, "a=new@500;"}}};
  ReadRepair::Reported reported;
};

TEST_CASE_FIXTURE(Reader, "it asks as few racks as it needs, and a fenced one last") {
  CHECK(outbox.to_nodes[2].empty());
  repair.ask_more(now, op, /*all=*/true);
  CHECK(outbox.to_nodes[1].empty());
  CHECK(take(outbox.to_nodes[2]).size() == 1);
}

TEST_CASE_FIXTURE(Reader, "a state that differs is merged, once its value is in memory") {
  store.away = {"a"};
  CHECK(repair.merge(now, op, 1, newer, &reported) == Handled::kNotYet);
  store.away = {};
  reported = {};
  CHECK(repair.merge(now, op, 1, newer, &reported) == Handled::kDone);
  CHECK(store.registers["a"].value == "new");
  CHECK(repair.holds(op, 1, reported.versions, repair.versions_of(op)));
  store.registers["a"] = {600, "newest"};
  CHECK(!repair.holds(op, 1, reported.versions, repair.versions_of(op)));
}

TEST_CASE_FIXTURE(Reader, "answers that are late, or of an earlier round, are dropped") {
  now.mono_us += options.age.answer_max_us + 1;
  CHECK(repair.merge(now, op, 1, newer, &reported) == Handled::kBroken);
  CHECK(store.registers["a"].value.empty());
  CHECK(repair.asker_of(1, id) == &op);
  op.compare.asks_whole = true;
  CHECK(repair.asker_of(1, id) == nullptr);
}

}  // namespace
}  // namespace dyno::read_repair_test
