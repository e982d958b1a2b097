// SPDX-License-Identifier: Apache-2.0
//
// How a node gets rid of the keys that it no longer holds.
#include "src/peers/store/held_ranges.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/store_node.h"

namespace dyno::held_ranges_test {
namespace {

TEST_CASE("the erasing of foreign keys does not wait for a long command") {
  StoreNode f;
  const std::string foreign = f.key("foreign", false);
  f.node("SET " + foreign + " v");
  f.node.replica.set_ranges(f.topology.node(f.self).held);
  RingStore store = f.store();
  for (const SlotIndex slot : {slot_of(f.token(foreign)), SlotIndex{0}}) {
    SlotLock& lock = f.node.client.keyspace().slot(slot).lock;
    lock.lock();
    CHECK_FALSE(store.epochs.drop_foreign());
    lock.unlock();
  }
  CHECK(store.epochs.drop_foreign());
  CHECK(f.node("EXISTS " + foreign) == ":0\r\n");
}

TEST_CASE("a node's earlier flush spares the keys of a range that it gains" *
          Finds{PlantedFault::kFlushesUnclipped}) {
  StoreNode f;
  const std::string gained = f.key("gained", false);
  ReplicaNode former_owner(2);
  former_owner("SET " + gained + " v");
  f.node.replica.set_ranges(f.topology.node(f.self).held);
  f.node.client.now_ms += 1000;
  f.node("FLUSHALL");
  REQUIRE(Topology::make({{"dc", "r1", {0}, "host", 1}, {"dc", "r2", {0}, "host", 3}}, &f.topology)
              .empty());
  f.self = 0;
  f.store().epochs.adapt(/*gains=*/true);
  f.node.receive(former_owner.written.back().frame, FrameOrigin::kState);
  CHECK(f.node("EXISTS " + gained) == ":1\r\n");
}

}  // namespace
}  // namespace dyno::held_ranges_test
