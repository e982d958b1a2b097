// SPDX-License-Identifier: Apache-2.0
//
// What a node keeps when it drops its stale data.
#include "src/peers/store/data_lineage.h"

#include <doctest/doctest.h>

#include "tests/support/store_node.h"

namespace dyno::data_lineage_test {
namespace {

TEST_CASE("a node whose clock was set back keeps its later writes when it drops what is older") {
  StoreNode f;
  const std::string old_key = f.key("old", true);
  const std::string new_key = f.key("new", true);
  f.node("SET " + old_key + " v");
  const Stamp limit = f.node.replica.clock().last();
  f.node.client.now_ms += 10;
  f.node("SET " + new_key + " v");
  f.node.client.now_ms -= 10'000;
  RingStore store = f.store();
  for (int i = 0; i < 100000 && !store.lineage.drop_until(limit, {}); ++i) {
  }
  CHECK(f.node("EXISTS " + old_key) == ":0\r\n");
  CHECK(f.node("GET " + new_key) == "$1\r\nv\r\n");
  CHECK(f.node.damaged_slot() == -1);
}

}  // namespace
}  // namespace dyno::data_lineage_test
