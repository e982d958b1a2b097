// SPDX-License-Identifier: Apache-2.0
//
// Which work is put off while a long command has a slot.
#include "src/peers/store/taken_slots.h"

#include <doctest/doctest.h>

#include "tests/support/store_node.h"

namespace dyno::taken_slots_test {
namespace {

TEST_CASE("a locked slot is taken, and only work that is put off is remembered for the turn") {
  StoreNode f;
  TakenSlots taken(f.node.client.keyspace());
  const std::lock_guard lock(f.node.client.keyspace().slot(5).lock);
  CHECK(!taken.is_taken(4));
  CHECK(taken.is_taken(5));
  CHECK(!taken.is_waiting());
  CHECK(taken.awaits(5));
  CHECK(taken.is_waiting());
  taken.begin_turn();
  CHECK(!taken.is_waiting());
}

}  // namespace
}  // namespace dyno::taken_slots_test
