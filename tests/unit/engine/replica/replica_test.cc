// SPDX-License-Identifier: Apache-2.0
//
// Replicas that received the same facts hold the same data, whatever the commands were, and in
// whatever order, however late and however often the facts arrived. The program replica_storm runs
// more of the same.
#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/support/quick_run.h"
#include "tests/support/replica_storm.h"

namespace dyno::replica_test {
namespace {

TEST_CASE("replicas under random writes") {
  constexpr int kSteps = 300;
  for (uint32_t seed = 1; seed <= seeds_of(60); ++seed) {
    CAPTURE(seed);
    ReplicaStorm storm(seed, 2 + static_cast<int>(seed % 2));
    for (int i = 0; i < kSteps; ++i) storm.step();
    REQUIRE(storm.finish() == "");
  }
}

// It takes hours where each key looks through the frames of all that came before it.
TEST_CASE("a command on very many keys") {
  constexpr size_t kKeys = 400'000;
  ReplicaNode node(1);
  std::vector<std::string> set = {"MSET"};
  std::vector<std::string> del = {"DEL"};
  for (size_t i = 0; i < kKeys; ++i) {
    del.push_back("k" + std::to_string(i));
    set.insert(set.end(), {del.back(), "v"});
  }
  CHECK(node.run(set) == "+OK\r\n");
  CHECK(node.run(del) == ":" + std::to_string(kKeys) + "\r\n");
  // Keys of one token share a frame.
  std::set<Token> tokens;
  for (const ReplicaNode::Written& each : node.written) tokens.insert(each.tokens[0]);
  CHECK(node.written.size() == 2 * tokens.size());
  std::vector<Delta> deltas;
  size_t count = 0;
  for (const ReplicaNode::Written& each : node.written) {
    REQUIRE(read_frame(each.frame, &deltas) == "");
    count += deltas.size();
  }
  CHECK(count == 2 * kKeys);
}

// No reader takes a frame beyond kFrameBytesMax: the log on disk would end the process.
TEST_CASE("a transaction that writes much makes several frames") {
  const std::string value(size_t{700} << 10, 'v');
  ReplicaNode node(1);
  node("MULTI");
  for (const char* key : {"{x}a", "{x}b", "{x}c"}) node.run({"SET", key, value});
  node("EXEC");
  REQUIRE(node.written.size() == 2);
  ReplicaNode other(2);
  for (const ReplicaNode::Written& each : node.written) {
    CHECK(other.receive(each.frame).refused == "");
  }
  CHECK(other("STRLEN {x}c") == ":716800\r\n");
  CHECK(other.digest() == node.digest());
}

}  // namespace
}  // namespace dyno::replica_test
