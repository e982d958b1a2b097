// SPDX-License-Identifier: Apache-2.0
//
// A rack counts for a write only with what the write has built on.
#include "ring/coordinator/dependency_tracker.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::dependency_tracker_test {
namespace {

struct Behind : CoordinatorParts {
  // Node 2 is down, and node 1 has acknowledged the write without having its basis.
  Operation& acknowledged(const std::string& command) {
    set_state(2, NodeState::kDown);
    Operation& op = written(command);
    op.tally.begin(replicas, op.request.level);
    dependencies.find_basis(op);
    dependencies.find_behind(op);
    acks.send(op);
    REQUIRE(op.tally.note_answer(1));
    dependencies.count(op, 1);
    REQUIRE(!op.tally.quorum().reached());
    dependencies.await_basis(now, op);
    return op;
  }
  std::vector<uint64_t> answer_pull(bool is_held) {
    const uint64_t id = take_one(outbox.to_nodes[1], MessageKind::kHold).id;
    REQUIRE(DependencyTracker::is_own_pull(id));
    return dependencies.handle_held(now, 1, id, is_held);
  }
};

TEST_CASE_FIXTURE(Behind, "a replica counts when it has pulled, one pull of a key at a time") {
  Operation& first = acknowledged("a=1");
  const Operation& second = acknowledged("a=2");
  const Operation& third = acknowledged("a=3");
  CHECK(answer_pull(true) == std::vector{first.id});
  dependencies.recount(first);
  CHECK(first.tally.quorum().reached());
  CHECK(answer_pull(true) == std::vector{second.id, third.id});
}

TEST_CASE_FIXTURE(Behind, "a failed pull is repeated after a pause") {
  Operation& op = acknowledged("a=1");
  CHECK(answer_pull(false).empty());
  dependencies.await_basis(now, op);
  CHECK(outbox.to_nodes[1].empty());
  now.mono_us = operations.next_timer_us();
  dependencies.await_basis(now, op);
  CHECK(answer_pull(true) == std::vector{op.id});
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "a key that a write left as it was is doubted unless all racks have it") {
  store.registers["a"] = {500, "old"};
  store.unchanged = {"a"};
  view.nodes[1].complete = 500;
  for (const Stamp complete : {499, 500}) {
    view.nodes[2].complete = complete;
    set_state(2, NodeState::kNormal);
    Operation& op = written("a=old");
    dependencies.find_doubted(op);
    CHECK(op.confirm.doubted.empty() == (complete == 500));
  }
}

}  // namespace
}  // namespace dyno::dependency_tracker_test
