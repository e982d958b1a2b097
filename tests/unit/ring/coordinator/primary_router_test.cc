// SPDX-License-Identifier: Apache-2.0
//
// When a lane tells the steward that another node may become the primary.
#include "ring/coordinator/primary_router.h"

#include <doctest/doctest.h>

#include "ring/transactions/lock_table.h"
#include "tests/support/coordinator_parts.h"
#include "tests/support/finds.h"

namespace dyno::primary_router_test {
namespace {

TEST_CASE("a primary yields only when the locks on it have ended" *
          Finds{PlantedFault::kYieldsLocks}) {
  CoordinatorParts node;
  LockTable locks;
  PrimaryRouter router(0, node.replicas, node.operations, node.store, &locks, node.outbox);
  const LockOrder order{
      .verb = LockOrder::Verb::kLock, .id = {1, 1}, .is_exclusive = true, .timeout_us = 1'000'000};
  std::string context;
  std::string commands;
  const std::vector keys{CoordinatorParts::key("a")};
  REQUIRE(locks.admit(node.now.mono_us, order, keys, &context, &commands) == LockVerdict::kDone);
  ++node.view.handovers;
  node.set_state(0, NodeState::kLeaving);
  CHECK(router.follow_view().empty());
  router.tell_steward();
  CHECK(router.is_yielding());
  CHECK(node.outbox.notes.empty());
  locks.release(node.now.mono_us, order);
  router.tell_steward();
  CHECK_FALSE(router.is_yielding());
  CHECK(node.outbox.notes.size() == 1);
}

}  // namespace
}  // namespace dyno::primary_router_test
