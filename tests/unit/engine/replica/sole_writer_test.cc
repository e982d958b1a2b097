// SPDX-License-Identifier: Apache-2.0
//
// A sole writer records the results of its increments, and so leaves no counters to be removed.
#include <doctest/doctest.h>

#include <array>
#include <random>
#include <string>
#include <utility>

#include "tests/support/replica_node.h"

namespace dyno::sole_writer_test {
namespace {

struct Pair {
  Pair() {
    leader.is_sole = true;
    leader.slots = follower.slots = {leader.client.keyspace().hash("{t}").slot()};
  }
  void deliver() {
    for (const auto& each : std::exchange(leader.written, {})) {
      const MergeOutcome outcome = follower.receive(each.frame);
      for (const auto& [db, name] : outcome.to_pull) follower.pull_key(leader, db, name);
    }
  }

  ReplicaNode leader{1};
  ReplicaNode follower{2};
};

TEST_CASE_FIXTURE(Pair, "a follower merges a large renamed collection in small steps") {
  std::string write;
  SUBCASE("a set") {
    write = "SADD {t}from ";
  }
  SUBCASE("a list") {
    write = "RPUSH {t}from ";
  }
  SUBCASE("a hash") {
    write = "HSET {t}from field value ";
  }
  for (int i = 0; i < 3000; ++i) {
    const std::string element = std::to_string(i) + std::string(1000, 'e');
    (void)leader(write + element + (write.starts_with("HSET") ? " value" : ""));
  }
  deliver();
  CHECK(leader("RENAME {t}from {t}to") == "+OK\r\n");
  REQUIRE(leader.written.size() > 1);
  for (size_t i = 1; i < leader.written.size(); ++i) CHECK(leader.written[i].frame.size() < 70'000);
  deliver();
  CHECK(follower("EXISTS {t}from {t}to") == ":1\r\n");
  CHECK(follower.digest() == leader.digest());
}

TEST_CASE_FIXTURE(Pair, "the removal of many incremented fields is one small frame") {
  for (int i = 0; i < 1000; ++i) (void)leader("HINCRBY {t}h field" + std::to_string(i) + " 1");
  deliver();
  CHECK(leader("DEL {t}h") == ":1\r\n");
  REQUIRE(leader.written.size() == 1);
  CHECK(leader.written.front().frame.size() < 100);
  deliver();
  CHECK(follower("EXISTS {t}h") == ":0\r\n");
}

TEST_CASE_FIXTURE(Pair, "a concurrent increment of a weaker level still counts") {
  (void)leader("INCRBY {t}n 10");
  deliver();
  (void)follower("INCRBY {t}n 200");
  (void)leader("INCRBY {t}n 3");
  (void)leader.receive(follower.written.front().frame);
  CHECK(leader("INCRBY {t}n 4000") == ":4213\r\n");
  deliver();
  CHECK(follower("GET {t}n") == "$4\r\n4213\r\n");
}

TEST_CASE_FIXTURE(Pair, "replies and deadlines are those of a node that keeps counters") {
  constexpr std::array kCommands = {"INCR {t}n",
                                    "INCRBYFLOAT {t}n 2",
                                    "PEXPIRE {t}n 7",
                                    "PTTL {t}n",
                                    "SET {t}n 5 PX 9",
                                    "DEL {t}n {t}z",
                                    "HINCRBY {t}h a 2",
                                    "HINCRBYFLOAT {t}h b 0.5",
                                    "HPEXPIRE {t}h 5 FIELDS 1 a",
                                    "HPTTL {t}h FIELDS 2 a b",
                                    "PEXPIRE {t}h 11",
                                    "HDEL {t}h b",
                                    "ZINCRBY {t}z 1.5 m",
                                    "ZREM {t}z m",
                                    "PEXPIRE {t}z 6"};
  ReplicaNode counting(1);
  std::mt19937 random(1);
  for (int i = 0; i < 5000; ++i) {
    const int64_t now_ms = leader.client.now_ms + static_cast<int64_t>(random() % 2);
    leader.client.now_ms = follower.client.now_ms = counting.client.now_ms = now_ms;
    const std::string command = kCommands[random() % kCommands.size()];
    CAPTURE(command);
    REQUIRE(leader(command) == counting(command));
    deliver();
    for (const char* read :
         {"GET {t}n", "PTTL {t}n", "HMGET {t}h a b", "HPTTL {t}h FIELDS 1 a", "ZSCORE {t}z m"}) {
      REQUIRE(follower(read) == leader(read));
    }
  }
  CHECK(!leader.replica.slot(leader.slots.front()).has_counters());
  CHECK(leader.damaged_slot() == -1);
  CHECK(follower.damaged_slot() == -1);
}

}  // namespace
}  // namespace dyno::sole_writer_test
