// SPDX-License-Identifier: Apache-2.0
//
// What a node keeps when it drops its stale data.
#include "src/peers/store/data_lineage.h"

#include <doctest/doctest.h>

#include "src/peers/store/written_frames.h"
#include "tests/support/module_replicas.h"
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
  for (int i = 0; i < 100000 && !store.lineage.drop_until({limit}, {}); ++i) {
  }
  CHECK(f.node("EXISTS " + old_key) == ":0\r\n");
  CHECK(f.node("GET " + new_key) == "$1\r\nv\r\n");
  CHECK(f.node.damaged_slot() == -1);
}

void drop_all(StoreNode& f, const DropLimits& limits) {
  RingStore store = f.store();
  for (int i = 0; i < 100000 && !store.lineage.drop_until(limits, {}); ++i) {
  }
  CHECK(f.node.damaged_slot() == -1);
}

TEST_CASE("a node keeps the keys that it has written past the logs, and no others") {
  StoreNode f;
  const std::string tag = " {" + f.key("tag", true) + "}";
  f.node("SADD" + tag + "mixed old");
  const Stamp known_by_all = f.node.replica.clock().last();
  {
    CommitWait commit_wait;
    HeldPublications messages;
    const WrittenFrames::AsLeader scope(&messages, &commit_wait);
    f.node("RPUSH" + tag + "queue a b");
    f.node("INCR" + tag + "count");
    f.node("SADD" + tag + "mixed logged");
  }
  f.node("SET" + tag + "weak v");
  f.node("SADD" + tag + "mixed weak");
  drop_all(f, {.limit = f.node.replica.clock().last(), .unlogged_after = known_by_all});
  CHECK(f.node("EXISTS" + tag + "queue" + tag + "count") == ":0\r\n");
  CHECK(f.node("GET" + tag + "weak") == "$1\r\nv\r\n");
  CHECK(f.node("SMISMEMBER" + tag + "mixed old logged weak") == "*3\r\n:0\r\n:1\r\n:1\r\n");
}

TEST_CASE("a data center that went on apart keeps the keys that it may have written") {
  StoreNode f;
  ReplicaNode far{2, 1, commands_with_modules()};
  const std::string tag = " {" + f.key("tag", true) + "}";
  f.node("SADD" + tag + "both near");
  far("SADD" + tag + "both far");
  far("SET" + tag + "theirs v");
  far("BF.ADD" + tag + "filter far");
  for (const auto& each : far.written) (void)f.node.receive(each.frame);
  REQUIRE(f.node("EXISTS" + tag + "theirs") == ":1\r\n");
  Parting parting{.after = 1, .known = {}};
  parting.known.set(2);
  drop_all(f, {.limit = f.node.replica.clock().last(), .parting = parting});
  CHECK(f.node("EXISTS" + tag + "theirs") == ":0\r\n");
  CHECK(f.node("SCARD" + tag + "both") == ":2\r\n");
  CHECK(f.node("EXISTS" + tag + "filter") == ":1\r\n");
}

}  // namespace
}  // namespace dyno::data_lineage_test
