// SPDX-License-Identifier: Apache-2.0
//
// Which losses a node reports, and how they end.
#include "src/peers/store/key_losses.h"

#include <doctest/doctest.h>

#include "tests/support/cold_values.h"
#include "tests/support/store_node.h"

namespace dyno::key_losses_test {
namespace {

TEST_CASE("losses end up to their number, and a few at a time") {
  StoreNode f;
  RingStore store = f.store();
  CHECK(store.losses.lost().slots.empty());
  ColdValues cold(f.node.client, &f.node.replica);
  const SlotIndex slot = slot_of(f.token("a"));
  cold.lost().add({slot, "a", 0}, 700);
  const LossStore::Lost lost = store.losses.lost();
  CHECK((lost.slots.contains(slot) && lost.latest == 700));
  CHECK(store.slots.is_damaged(slot));
  const SlotIndex later = slot_of(f.token("b"));
  cold.lost().add({later, "b", 0}, 800);

  size_t keys_left = 1;
  CHECK(!store.losses.end_losses(slot, lost.last, /*are_whole=*/false, &keys_left));
  keys_left = 1;
  CHECK(store.losses.end_losses(later, lost.last, /*are_whole=*/false, &keys_left));
  CHECK(!store.keys.is_lost("a"));
  CHECK(store.keys.is_lost("b"));
}

}  // namespace
}  // namespace dyno::key_losses_test
