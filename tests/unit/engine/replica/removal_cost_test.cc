// SPDX-License-Identifier: Apache-2.0
//
// Removals do no work for what they need not look at: a flush for the keys that go without a trace,
// a deletion for the counters that an earlier one has removed.
#include <doctest/doctest.h>

#include <ctime>
#include <string>

#include "tests/support/cpu_time.h"
#include "tests/support/replica_trio.h"

namespace dyno::removal_cost_test {
namespace {

TEST_CASE("a flush that meets a later write looks one by one at the keys beside that only") {
  constexpr int kKeys = 2000;
  for (const char* flush : {"FLUSHALL", "FLUSHDB"}) {
    CAPTURE(flush);
    Trio trio;
    for (int i = 0; i < kKeys; ++i) trio.b("SET k" + std::to_string(i) + " v");
    trio.advance(1);
    trio.a(flush);
    trio.advance(1);
    trio.b("SET later v");
    const int64_t before = trio.b.replica.counts().applied_facts;
    Trio::tell(trio.b, Trio::take(trio.a));
    CHECK(trio.b.replica.counts().applied_facts - before < kKeys / 10);
    CHECK(trio.b("EXISTS k0 k1 k1999") == ":0\r\n");
    CHECK(trio.b("GET later") == "$1\r\nv\r\n");
    CHECK(trio.b.damaged_slot() == -1);
  }
}

TEST_CASE("a flush merges only the counters and the later writes among the keys of a slot") {
  for (const char* flush : {"FLUSHALL", "FLUSHDB"}) {
    CAPTURE(flush);
    Trio trio;
    for (int i = 0; i < 2000; ++i) trio.a("SET {t}" + std::to_string(i) + " v");
    for (const char* write : {"HSET {t}h old 1", "INCRBY {t}n 5", "SET {t}gone v", "DEL {t}gone"}) {
      trio.a(write);
    }
    trio.share(trio.a);
    trio.b("INCRBY {t}n 2");
    trio.advance(1);
    trio.a(flush);
    trio.advance(1);
    for (const char* write : {"HSET {t}h new 1", "DEL {t}7"}) trio.b(write);
    trio.share(trio.b);

    const int64_t before = trio.b.replica.counts().applied_facts;
    trio.share(trio.a);
    CHECK(trio.b.replica.counts().applied_facts - before == 3 + 1);  // And the observed total.
    CHECK(trio.b("KEYS {t}[0-9g]*") == "*0\r\n");
    CHECK(trio.b("GET {t}n") == "$1\r\n2\r\n");
    CHECK(trio.b("HKEYS {t}h") == "*1\r\n$3\r\nnew\r\n");
    trio.check_equal();

    trio.b("DEL {t}n {t}h");
    trio.share(trio.b);
    for (int round = 0; round < 3; ++round) {
      trio.advance(10);
      trio.b.collect(first_stamp_of(trio.b.client.now_ms));
    }
    CHECK(trio.b.replica.counts().records == 0);
  }
}

TEST_CASE("a flush of the database with most keys spares the others") {
  Trio trio;
  for (int i = 0; i < 100; ++i) trio.a("SET {t}" + std::to_string(i) + " v");
  trio.a.client.session().db = 1;
  for (const char* write : {"SADD {t}0 m", "INCR {t}1", "SET {t}2 v", "DEL {t}2"}) trio.a(write);
  trio.a.client.session().db = 0;
  trio.advance(1);
  trio.a("FLUSHDB");
  trio.share(trio.a);
  for (ReplicaNode* node : {&trio.a, &trio.b}) {
    CHECK((*node)("KEYS *") == "*0\r\n");
    node->client.session().db = 1;
    CHECK((*node)("EXISTS {t}0 {t}1 {t}2") == ":2\r\n");
    CHECK(node->replica.counts().gone_keys == 1);
  }
  trio.check_equal();
}

TEST_CASE("a flush ends the histories of its own keys only") {
  ReplicaNode node(1);
  node.replica.history_limits = {.elements_least = 2};
  for (int i = 0; i < 10; ++i) node("SET {t}" + std::to_string(i) + " v");
  for (int db : {1, 0}) {
    node.client.session().db = db;
    node("SADD {t}s a b c");
    (void)node.locked("{t}s", [&] { return compared_version(node.replica, db, "{t}s", false); });
  }
  REQUIRE(node.replica.history_count() == 2);
  node("FLUSHDB");
  CHECK(node.replica.history_count() == 1);
}

TEST_CASE("a key that had many counters is cheap to replace again before they are collected") {
  for (const char* again : {"ZADD k 1 m", "SET k v"}) {
    CAPTURE(again);
    Trio trio;
    const std::clock_t first = cpu_of([&] {
      for (int i = 0; i < 10'000; ++i) {
        trio.a("ZADD k 1 " + std::to_string(i));
        trio.a("ZINCRBY k 1 " + std::to_string(i));
      }
      trio.a("DEL k");
      trio.share(trio.a);
    });
    // A tenth of the time, or ten times as much if each looks at all counters.
    const std::clock_t later = cpu_of([&] {
      for (int i = 0; i < 500; ++i) {
        trio.advance(1);
        trio.a(again);
        trio.a("DEL k");
        trio.share(trio.a);
      }
    });
    CHECK(later < first);
    trio.check_equal();
  }
}

}  // namespace
}  // namespace dyno::removal_cost_test
