// SPDX-License-Identifier: Apache-2.0
//
// Versions of keys that cover removals: equal when replicas have merged the same writes in any way,
// and different when only one of them knows of a removal, even if no command can see it.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "engine/replica/key_export.h"
#include "tests/support/replica_node.h"

namespace dyno::key_version_test {
namespace {

std::vector<std::string> frames_of(ReplicaNode& node) {
  std::vector<std::string> frames;
  for (ReplicaNode::Written& written : node.written) frames.push_back(std::move(written.frame));
  node.written.clear();
  return frames;
}

TEST_CASE("a removal that one node alone knows of makes versions differ, seen or not") {
  struct Example {
    const char* key;
    const char* add;
    const char* remove;
  };
  for (const Example& each : std::initializer_list<Example>{
           {"h", "HSET h f 1", "HDEL h f"},
           {"h", "HSET h f 1", "DEL h"},
           {"h", "HINCRBY h n 1", "HDEL h n"},
           {"s", "SADD s m", "SREM s m"},
           {"z", "ZADD z 1 m", "ZREM z m"},
           {"z", "ZINCRBY z 1 m", "ZREM z m"},
           {"l", "RPUSH l a b c", "LTRIM l 1 0"},
           {"t", "SET t v", "DEL t"},
           {"c", "INCR c", "DEL c"},
       }) {
    CAPTURE(each.remove);
    ReplicaNode knows(1);
    ReplicaNode empty(2);
    (void)knows(each.add);
    (void)knows(each.remove);
    CHECK(knows.version(each.key, false) == empty.version(each.key, false));
    CHECK(!(knows.version(each.key, true) == empty.version(each.key, true)));
    // Whoever pulls it learns of the removal.
    empty.client.now_ms = knows.client.now_ms;
    empty.pull_key(knows, 0, each.key);
    CHECK(knows.version(each.key, true) == empty.version(each.key, true));
    knows.collect(knows.replica.clock().last());
    empty.collect(knows.replica.clock().last());
    CHECK(knows.version(each.key, true) == empty.version(each.key, true));
  }
}

TEST_CASE("replicas that were told the same agree, in whatever order it came") {
  std::mt19937 random(20261123);
  for (int round = 0; round < 40; ++round) {
    CAPTURE(round);
    ReplicaNode one(1);
    ReplicaNode other(2);
    auto draw = [&](int limit) { return std::to_string(random() % static_cast<unsigned>(limit)); };
    for (int i = 0; i < 60; ++i) {
      ReplicaNode& node = random() % 2 == 0 ? one : other;
      ++node.client.now_ms;
      switch (random() % 8) {
        case 0:
          (void)node("RPUSH l " + draw(9) + " " + draw(9) + " " + draw(9));
          break;
        case 1:
          (void)node("LPUSH l " + draw(9) + " " + draw(9));
          break;
        case 2:
          (void)node("LTRIM l " + draw(3) + " -" + draw(3));
          break;
        case 3:
          (void)node("LREM l 1 " + draw(9));
          break;
        case 4:
          (void)node("HSET h f" + draw(5) + " " + draw(9));
          break;
        case 5:
          (void)node("HDEL h f" + draw(5));
          break;
        case 6:
          (void)node("HINCRBY h n" + draw(2) + " 1");
          break;
        default:
          (void)node(random() % 4 == 0 ? "DEL h" : "HDEL h n" + draw(2));
      }
    }
    std::vector<std::string> from_one = frames_of(one);
    std::vector<std::string> from_other = frames_of(other);
    std::shuffle(from_one.begin(), from_one.end(), random);
    one.client.now_ms = other.client.now_ms = std::max(one.client.now_ms, other.client.now_ms);
    for (const std::string& frame : from_one) REQUIRE(other.receive(frame).refused.empty());
    for (const std::string& frame : from_other) REQUIRE(one.receive(frame).refused.empty());
    for (const std::string key : {"l", "h"}) {
      CAPTURE(key);
      CHECK(one.version(key, false) == other.version(key, false));
      CHECK(one.version(key, true) == other.version(key, true));
    }
  }
}

// A quorum write that changes nothing waits until the replicas' versions are equal.
TEST_CASE("so do the node that removes a key, in whatever way, and one that learns of it") {
  const std::vector<std::string> writes = {"HSET k f 7",
                                           "HINCRBY k f 1",
                                           "HINCRBY k n 1",
                                           "HDEL k f",
                                           "HDEL k n",
                                           "HPEXPIRE k 300000 FIELDS 1 f",
                                           "HPEXPIRE k 300000 FIELDS 2 f n",
                                           "HPERSIST k FIELDS 1 f",
                                           "PEXPIRE k 300000"};
  const std::vector<std::string> removals = {"DEL k", "FLUSHDB", "FLUSHALL", "SET k 1",
                                             "HDEL k f n"};
  std::mt19937 random(20261227);
  for (int round = 0; round < 300; ++round) {
    ReplicaNode one(1);
    ReplicaNode other(2);
    std::string history;
    for (int i = 0; i < 14; ++i) {
      const std::vector<std::string>& commands = i % 7 == 6 ? removals : writes;
      const std::string& command = commands[random() % commands.size()];
      const bool is_one = random() % 2 == 0;
      ReplicaNode& node = is_one ? one : other;
      other.client.now_ms = ++one.client.now_ms;
      (void)node(command);
      history += command + (is_one ? " at one; " : " at the other; ");
      for (const std::string& frame : frames_of(node)) {
        REQUIRE((is_one ? other : one).receive(frame).refused.empty());
      }
      CAPTURE(history);
      CHECK(one.version("k", true) == other.version("k", true));
    }
  }
}

TEST_CASE("a node that pulls an expired key has the same version, whatever the key had lost") {
  for (const std::vector<std::string>& commands : std::vector<std::vector<std::string>>{
           {"HINCRBY k a 1"},
           {"HINCRBY k a 1", "HSET k a 5"},
           {"HSET k a 1 b 2", "HDEL k a"},
           {"HSET k a 1", "HEXPIRE k 99 FIELDS 1 a", "HPERSIST k FIELDS 1 a"},
           {"SADD k a b", "SREM k a"},
           {"ZINCRBY k 1 a", "ZINCRBY k 1 b", "ZREM k a"},
           {"RPUSH k a b", "LPOP k"},
       }) {
    CAPTURE(commands.back());
    ReplicaNode had(1);
    ReplicaNode late(2);
    for (const std::string& command : commands) (void)had(command);
    (void)had("PEXPIRE k 50");
    late.client.now_ms = had.client.now_ms += 100;
    (void)had("PERSIST k");  // It finds the key expired.
    late.pull_key(had, 0, "k");
    CHECK(late.version("k") == had.version("k"));
    CHECK(tombstones_version(late.replica, 0, "k") == tombstones_version(had.replica, 0, "k"));
  }
}

TEST_CASE("only the first flush repeats what a deletion has observed") {
  ReplicaNode node(1);
  ReplicaNode other(2);
  auto frames_after = [&](std::string_view command) {
    other.client.now_ms = ++node.client.now_ms;
    (void)node(command);
    const std::vector<std::string> frames = frames_of(node);
    for (const std::string& frame : frames) REQUIRE(other.receive(frame).refused.empty());
    CHECK(node.version("c") == other.version("c"));
    return frames.size();
  };
  (void)frames_after("INCR c");
  (void)frames_after("DEL c");
  CHECK(frames_after("FLUSHALL") == 2);
  CHECK(frames_after("FLUSHALL") == 1);
  (void)frames_after("INCR c");
  CHECK(frames_after("FLUSHALL") == 2);
  CHECK(other.describe() == node.describe());
}

TEST_CASE("similar names in different databases have different hashes") {
  for (uint64_t secret : {uint64_t{0}, uint64_t{0x0123456789abcdef}}) {
    const DigestHash hash(secret);
    std::vector<uint64_t> hashes;
    for (int db = 0; db < kFirstDatabaseCount; ++db) {
      for (int i = 0; i < 20'000; ++i) {
        for (const char* prefix : {"", "id:", "session:"}) {
          hashes.push_back(hash.key(db, prefix + std::to_string(i)) << (64 - KeyMap::kHashBits));
        }
      }
    }
    std::ranges::sort(hashes);
    CHECK(std::ranges::adjacent_find(hashes) == hashes.end());
  }
}

}  // namespace
}  // namespace dyno::key_version_test
