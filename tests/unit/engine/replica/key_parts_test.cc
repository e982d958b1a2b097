// SPDX-License-Identifier: Apache-2.0
//
// States of keys in parts: merged one by one, they give the same as the whole state, and no part is
// much larger than requested.
#include <doctest/doctest.h>

#include <random>
#include <string>

#include "engine/replica/delta/plain_set.h"
#include "engine/replica/key_export.h"
#include "tests/support/replica_node.h"

namespace dyno::key_parts_test {
namespace {

// Returns how many parts it took. `between` runs after each.
template <class Between>
int move_in_parts(ReplicaNode& from, ReplicaNode& to, const std::string& name, size_t bytes_max,
                  Between between) {
  std::string place;
  int parts = 0;
  do {
    FrameWriter frame;
    from.locked(name, [&] {
      export_part(from.replica, 0, name, from.client.now_ms, bytes_max, &place, &frame);
    });
    const std::string bytes(frame.finish());
    CHECK(bytes.size() < 2 * std::max(bytes_max, name.size()) + 8000);
    REQUIRE(to.receive(bytes, FrameOrigin::kState).refused.empty());
    ++parts;
    between();
  } while (!place.empty());
  return parts;
}

}  // namespace

TEST_CASE("a plain string is written as a SET, which gives the same as its whole state") {
  for (const char* command : {"SET k text", "SET k 12", "SET k text EX 100"}) {
    ReplicaNode origin(1);
    ReplicaNode other(2);
    origin(command);
    const auto state_of = [](ReplicaNode& node) {
      FrameWriter frame;
      node.locked("k", [&] { export_key(node.replica, 0, "k", node.client.now_ms, &frame); });
      return std::string(frame.finish());
    };
    std::string place;
    FrameWriter part;
    origin.locked(
        "k", [&] { export_part(origin.replica, 0, "k", origin.client.now_ms, 1, &place, &part); });
    CHECK(place.empty());
    const std::string bytes(part.finish());
    std::vector<Delta> deltas;
    REQUIRE(read_frame(bytes, &deltas).empty());
    CHECK(is_plain_set(deltas.at(0)));
    REQUIRE(other.receive(bytes, FrameOrigin::kState).refused.empty());
    CHECK(state_of(other) == state_of(origin));
  }
}

TEST_CASE("a counter that comes alive between two parts is in one of them, with its past") {
  ReplicaNode origin(1);
  ReplicaNode other(2);
  origin("HSET h stays 1");
  origin("HINCRBY h n 5");
  origin("HDEL h n");
  // So many that a part ends among them, after the elements and before the counters.
  for (int i = 0; i < 30; ++i) {
    origin.run({"HSET", "h", "gone" + std::to_string(i), "1"});
    origin.run({"HDEL", "h", "gone" + std::to_string(i)});
  }
  std::string place;
  do {
    FrameWriter part;
    origin.locked(
        "h", [&] { export_part(origin.replica, 0, "h", origin.client.now_ms, 1, &place, &part); });
    other.receive(part.finish(), FrameOrigin::kState);
    origin("HINCRBY h n 1");
  } while (!place.empty());
  CHECK(other("HEXISTS h n") == ":1\r\n");
}

TEST_CASE("the parts of a list end although its tail, and its removed items, grow faster") {
  for (const bool pops : {false, true}) {
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 1000; ++i) one("RPUSH k old");
    one.written.clear();
    int turns = 0;
    const auto push = [&] {
      for (int i = 0; i < 500 && turns < 100; ++i) {
        one("RPUSH k new");
        if (pops) one("LPOP k");
      }
      ++turns;
    };
    CHECK(move_in_parts(one, other, "k", 2000, push) < 50);
    for (const auto& written : one.written) other.receive(written.frame);
    CHECK(other.digest() == one.digest());
  }
}

TEST_CASE("every removal is in a part, although others come and go between them") {
  constexpr int kCount = 5000;
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < kCount; ++i) one("SADD k old" + std::to_string(i));
  other.pull(one);
  for (int i = 0; i < kCount; ++i) one("SREM k old" + std::to_string(i));
  int next = 0;
  const auto churn = [&] {
    for (int i = 0; i < 100; ++i, ++next) {
      one("SADD k new" + std::to_string(next) + " new" + std::to_string(next / 2));
      one("SREM k new" + std::to_string(next));
    }
  };
  CHECK(move_in_parts(one, other, "k", 2000, churn) > 20);
  CHECK(other("SCARD k") == ":0\r\n");
}

TEST_CASE("counters are in the parts once, also if their key had expired when these began") {
  constexpr size_t kCount = 2000;
  for (const bool has_expired : {false, true}) {
    ReplicaNode one(1);
    for (size_t i = 0; i < kCount; ++i) (void)one("ZINCRBY z 1 member" + std::to_string(i));
    (void)one("PEXPIRE z 1000");
    std::string place;
    size_t facts = 0;
    do {
      FrameWriter part;
      const int64_t now_ms = one.client.now_ms + (has_expired && facts == 0 ? 2000 : 0);
      one.locked("z", [&] { export_part(one.replica, 0, "z", now_ms, 20'000, &place, &part); });
      facts += part.fact_count();
    } while (!place.empty());
    CHECK(facts >= kCount);
    CHECK(facts < kCount + kCount / 10);
  }
}

TEST_CASE("counters that a deadline hides are in the parts, since it may yet be extended") {
  ReplicaNode one(1);
  ReplicaNode late(2);
  ReplicaNode other(3);
  (void)one("ZINCRBY h 5 hidden");
  (void)one("PEXPIRE h 1000");
  other.client.now_ms = late.client.now_ms = one.client.now_ms += 2000;
  for (int i = 0; i < 2000; ++i) (void)late("ZINCRBY h 1 member" + std::to_string(i));
  // Without the first, which says that the key is new.
  for (size_t i = 1; i < late.written.size(); ++i) one.receive(late.written[i].frame);
  REQUIRE(one("ZCARD h") == ":1999\r\n");
  CHECK(move_in_parts(one, other, "h", 20'000, [] {}) > 2);
  for (ReplicaNode* node : {&one, &other}) node->receive(late.written[0].frame);
  CHECK(other("ZSCORE h hidden") == "$1\r\n5\r\n");
  CHECK(one.version("h") == other.version("h"));
}

TEST_CASE("a part has only a few elements that are larger than it") {
  constexpr size_t kValueBytes = 10'000;
  ReplicaNode node(1);
  for (int i = 0; i < 100; ++i) {
    node.run({"HSET", "k", std::to_string(i), std::string(kValueBytes, 'v')});
  }
  std::string place;
  do {
    FrameWriter part;
    node.locked("k",
                [&] { export_part(node.replica, 0, "k", node.client.now_ms, 1, &place, &part); });
    CHECK(part.byte_count() < 25 * kValueBytes);
  } while (!place.empty());
}

TEST_CASE("a large key of every type moves in parts") {
  for (const std::string command : {"HSET k # value#", "SADD k member#", "ZADD k # member#",
                                    "RPUSH k item#", "LPUSH k item#", "HINCRBY k field# #"}) {
    CAPTURE(command);
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 5000; ++i) {
      std::string each = command;
      for (size_t at; (at = each.find('#')) != std::string::npos;) {
        each.replace(at, 1, std::to_string(i));
      }
      REQUIRE(one(each)[0] == ':');
    }
    other.client.now_ms = one.client.now_ms;
    CHECK(move_in_parts(one, other, "k", 20'000, [] {}) >= 4);
    CHECK(one.version("k") == other.version("k"));
    CHECK(other.damaged_slot() < 0);
  }
}

TEST_CASE("tombstones come in parts, too") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < 5000; ++i) {
    (void)one("SADD k member" + std::to_string(i));
    if (i > 0) (void)one("SREM k member" + std::to_string(i));
  }
  other.client.now_ms = one.client.now_ms;
  CHECK(move_in_parts(one, other, "k", 20'000, [] {}) >= 4);
  CHECK(one.version("k") == other.version("k"));
  for (int i = 0; i < 5000; ++i) (void)one("ZINCRBY z 1 member" + std::to_string(i));
  (void)one("DEL z");
  other.client.now_ms = one.client.now_ms;
  CHECK(move_in_parts(one, other, "z", 20'000, [] {}) >= 4);
  CHECK(one.version("z") == other.version("z"));
}

TEST_CASE("so do the removed items of a list, also when they grow old between two parts") {
  for (const std::string push : {"LPUSH k a", "RPUSH k a b c"}) {
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 5000; ++i) {
      (void)one(push);
      (void)one("RPOP k 3");
    }
    other.client.now_ms = one.client.now_ms;
    CHECK(move_in_parts(one, other, "k", 2000, [&] { one.collect(1); }) >= 10);
    CHECK(one.version("k") == other.version("k"));
  }
}

TEST_CASE("a long name is not most of every part") {
  const std::string name(30'000, 'k');
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < 1000; ++i) (void)one.run({"RPUSH", name, "item"});
  other.client.now_ms = one.client.now_ms;
  CHECK(move_in_parts(one, other, name, 20'000, [] {}) < 10);
  CHECK(one.version(name) == other.version(name));
}

TEST_CASE("what is there all the time arrives, whatever changes between the parts") {
  std::mt19937 random(20261221);
  for (const bool is_list : {false, true}) {
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 3000; ++i) {
      (void)one((is_list ? "RPUSH k stays" : "SADD k stays") + std::to_string(i));
    }
    other.client.now_ms = one.client.now_ms;
    (void)move_in_parts(one, other, "k", 5'000, [&] {
      for (int i = 0; i < 50; ++i) {
        const std::string number = std::to_string(random() % 1000);
        if (is_list) {
          (void)one("LPUSH k comes" + number);
          if (random() % 2 == 0) (void)one("LREM k 1 comes" + number);
        } else {
          (void)one("SADD k comes" + number);
          (void)one("SREM k comes" + std::to_string(random() % 1000));
        }
      }
    });
    int missing = 0;
    for (int i = 0; i < 3000; ++i) {
      const std::string name = "stays" + std::to_string(i);
      const std::string reply = other(is_list ? "LPOS k " + name : "SISMEMBER k " + name);
      if (reply == "$-1\r\n" || reply == ":0\r\n") ++missing;
    }
    // An item of a list may be the first one there.
    CHECK(missing <= (is_list ? 1 : 0));
  }
}

TEST_CASE("what is no place is the beginning") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < 1000; ++i) (void)one("SADD k member" + std::to_string(i));
  for (const std::string& broken : {std::string(3, 'x'), std::string(100, '\xff')}) {
    std::string place = broken;
    FrameWriter frame;
    one.locked("k", [&] {
      export_part(one.replica, 0, "k", one.client.now_ms, 1'000'000, &place, &frame);
    });
    CHECK(place.empty());
    CHECK(frame.fact_count() >= 1000);
  }
}

}  // namespace dyno::key_parts_test
