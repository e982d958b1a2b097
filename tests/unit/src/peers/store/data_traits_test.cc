// SPDX-License-Identifier: Apache-2.0
//
// When a node says that tombstones crowd its memory.
#include "src/peers/store/data_traits.h"

#include <doctest/doctest.h>

#include "tests/support/store_node.h"

namespace dyno::data_traits_test {
namespace {

TEST_CASE("a node is crowded when tombstones take more than an eighth of its memory") {
  StoreNode f;
  const RingStore store = f.store();
  f.node("SET k v");
  f.node("DEL k");
  const int64_t bytes = f.node.replica.counts().tombstone_bytes.load();
  CHECK(!store.traits.is_crowded());
  f.node.client.limits().maxmemory_bytes = 8 * bytes;
  CHECK(!store.traits.is_crowded());
  f.node.client.limits().maxmemory_bytes = 7 * bytes;
  CHECK(store.traits.is_crowded());
}

}  // namespace
}  // namespace dyno::data_traits_test
