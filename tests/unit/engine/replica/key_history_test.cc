// SPDX-License-Identifier: Apache-2.0
//
// Histories of keys: a replica that lacks only the latest writes of a large key is sent only those,
// and then holds what it would hold after the whole state.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>

#include "engine/replica/key_export.h"
#include "tests/support/replica_node.h"

namespace dyno::key_history_test {
namespace {

// What one node tells the other of the key; returns how many bytes that took.
size_t tell(ReplicaNode& from, ReplicaNode& to, const std::string& name, HistoryPlace* place,
            Stamp since = 0) {
  FrameWriter frame;
  from.locked(name, [&] {
    CHECK(export_rest(from.replica, 0, name, from.client.now_ms, place, &frame, since));
  });
  if (frame.empty()) return 0;
  const std::string bytes(frame.finish());
  REQUIRE(to.receive(bytes, FrameOrigin::kState).refused.empty());
  return bytes.size();
}

void fill(ReplicaNode& node, int fields) {
  for (int i = 0; i < fields; ++i) (void)node("HSET h f" + std::to_string(i) + " value");
}

// A node with a set that is large by its limits, and has a history.
struct LargeKey {
  LargeKey() {
    node.replica.history_limits.elements_least = 2;
    node("SADD k a b c");
    (void)node.version("k");
  }
  HistoryPlace answer_to(HistoryPlace place) {
    FrameWriter frame;
    node.locked(
        "k", [&] { CHECK(export_rest(node.replica, 0, "k", node.client.now_ms, &place, &frame)); });
    return place;
  }

  ReplicaNode node{1};
};

}  // namespace

TEST_CASE("what differs of a large key costs as much as has changed") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  fill(one, 5000);
  CHECK(!(one.version("h") == other.version("h")));
  HistoryPlace place;
  CHECK(tell(one, other, "h", &place) > 50'000);
  CHECK(one.version("h") == other.version("h"));
  (void)one("HSET h f17 changed new 1");
  (void)one("HDEL h f18");
  CHECK(tell(one, other, "h", &place) < 300);
  CHECK(one.version("h") == other.version("h"));
  CHECK(tell(one, other, "h", &place) < 100);
}

TEST_CASE("so does what differs of a small key with many tombstones, or counters of what is gone") {
  for (const auto& each : {std::pair("SADD k ", "SREM k "), {"ZINCRBY k 1 ", "ZREM k "}}) {
    const std::string put = each.first;
    const std::string remove = each.second;
    CAPTURE(put);
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 500; ++i) {
      for (const std::string& line : {put, remove}) (void)one(line + "m" + std::to_string(i));
    }
    (void)one.version("k");
    HistoryPlace place;
    CHECK(tell(one, other, "k", &place) > 3000);
    (void)one(put + "new");
    CHECK(tell(one, other, "k", &place) < 300);
    CHECK(one.version("k") == other.version("k"));
  }
}

TEST_CASE_FIXTURE(LargeKey, "a reader waits instead of copying a small key's many tombstones") {
  for (size_t i = 0; i < node.replica.history_limits.elements_at_once; ++i) {
    for (const char* verb : {"SADD", "SREM"}) node.run({verb, "k", std::to_string(i)});
  }
  HistoryPlace unknown = answer_to({});
  unknown.next += 1000;
  CHECK(answer_to(unknown).is_postponed());
}

TEST_CASE("a removal is news if it goes further than one that began at the same item") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  ReplicaNode third(3);
  one.replica.history_limits.elements_least = 2;
  third("RPUSH k a b c d e f");
  one.receive(third.written.back().frame);
  (void)one.version("k");
  HistoryPlace place;
  one("LPOP k");
  tell(one, other, "k", &place);
  third("LPOP k 3");
  one.receive(third.written.back().frame);
  tell(one, other, "k", &place);
  CHECK(other("LLEN k") == ":3\r\n");
}

TEST_CASE("the removal of a counter is told, where a large key has left its history") {
  LargeKey key;
  ReplicaNode other(2);
  HistoryPlace place;
  for (const char* line : {"DEL k", "INCR k", "DEL k"}) {
    key.node.client.now_ms += 100;
    key.node(line);
    tell(key.node, other, "k", &place);
    CHECK(other("GET k") == key.node("GET k"));
  }
}

TEST_CASE("histories take room as they fill, leave some for costlier keys, and are bounded") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  // Room for 1,024 histories that have just begun, or for 8 full ones.
  one.replica.history_limits = {.elements_least = 2,
                                .elements_at_once = 4,
                                .elements_copied = 8,
                                .total_bytes_max = size_t{4} << 20};
  const auto add_keys = [&](const std::string& kind, int count, const std::string& members) {
    for (int i = 0; i < count; ++i) {
      (void)one("SADD " + kind + std::to_string(i) + " " + members);
      (void)one.version(kind + std::to_string(i));
    }
    return one.replica.history_count();
  };
  const auto churn = [&](const std::string& key, int count) {
    for (int i = 0; i < count; ++i) {
      for (const char* verb : {"SADD ", "SREM "}) (void)one(verb + key + " m" + std::to_string(i));
    }
  };
  SUBCASE("keys that do not change") {
    CHECK(add_keys("short", 1100, "a b") == 640);
    CHECK(add_keys("long", 1100, "a b c d e") == 896);
    CHECK(add_keys("huge", 1100, "a b c d e f g h i") == 1024);
  }
  SUBCASE("keys that do") {
    add_keys("short", 20, "a b");
    for (int i = 0; i < 20; ++i) churn("short" + std::to_string(i), 3000);
    CHECK(add_keys("huge", 1, "a b c d e f g h i") == 21);
    HistoryPlace place;
    (void)tell(one, other, "huge0", &place);
    churn("huge0", 1000);
    CHECK(tell(one, other, "huge0", &place) > 1000);
    // The short keys have half of the room, and this one a sixteenth.
    CHECK(add_keys("more", 1100, "a b c d e f g h i") == 21 + 1024 - 512 - 64);
  }
}

TEST_CASE_FIXTURE(LargeKey, "histories take a share of a small memory, and give it back at rest") {
  node.client.limits().maxmemory_bytes = 16 << 20;
  const auto count_with_more = [this](const std::string& name) {
    for (int i = 0; i < 200; ++i) {
      node("SADD " + name + std::to_string(i) + " a b");
      (void)node.version(name + std::to_string(i));
    }
    return node.replica.history_count();
  };
  for (int i = 0; i < 3000; ++i) node("SADD k m" + std::to_string(i));
  // Five eighths of 1 MiB, of which this key has four.
  CHECK(count_with_more("a") == 1 + 32);
  HistoryPlace place = answer_to({});
  for (int look = 0; look < 2; ++look) {
    (void)node.version("k");
    node.replica.end_idle_histories(node.client.keyspace().hash("k").slot());
  }
  CHECK(count_with_more("b") == 160);
  node("SADD k new");
  ReplicaNode other(2);
  CHECK(tell(node, other, "k", &place) < 100);
}

TEST_CASE("a few long fields make a large key") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  for (int i = 0; i < 20; ++i)
    (void)one("HSET h f" + std::to_string(i) + " " + std::string(9000, 'v'));
  (void)one.version("h");
  HistoryPlace place;
  CHECK(tell(one, other, "h", &place) > 100'000);
  (void)one("HSET h seen 1");
  CHECK(tell(one, other, "h", &place) < 300);
}

TEST_CASE("a key that is deleted again and again with many counters keeps its history") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  HistoryPlace place;
  std::vector<size_t> bytes;
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 3000; ++i) (void)one("ZINCRBY z 1 m" + std::to_string(round * 3000 + i));
    (void)one("DEL z");
    (void)one.version("z");
    bytes.push_back(tell(one, other, "z", &place));
  }
  CHECK(bytes.back() < bytes.front() * 2);
}

TEST_CASE("a collection that is too large is never told whole, but what differs of it is") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  fill(one, 5000);
  (void)one.version("h");
  HistoryPlace place;
  (void)tell(one, other, "h", &place);
  one.replica.history_limits.whole_bytes_max = 10'000;
  (void)one("HSET h f17 changed");
  CHECK(tell(one, other, "h", &place) < 300);
  CHECK(one.version("h") == other.version("h"));
  place = {};
  FrameWriter frame;
  one.locked("h",
             [&] { CHECK(!export_rest(one.replica, 0, "h", one.client.now_ms, &place, &frame)); });
  CHECK(frame.empty());
}

TEST_CASE("who has every write up to a stamp is told only of later ones") {
  const std::vector<std::vector<std::string>> cases = {
      {"HINCRBY k f# 1", "HDEL k f1", "HINCRBY k f2 1", "HSET k f3 x", "HEXPIRE k 99 FIELDS 1 f4"},
      {"SADD k m#", "SREM k m1", "SADD k new", "EXPIRE k 99"},
      {"ZADD k 0 m#", "ZINCRBY k 1 m1", "ZREM k m1 m2"},
      {"RPUSH k #", "LSET k 5 x", "LPOP k", "LINSERT k BEFORE 7 y"},
  };
  for (const auto& commands : cases) {
    CAPTURE(commands[0]);
    ReplicaNode one(1);
    ReplicaNode other(2);
    for (int i = 0; i < 1000; ++i) {
      std::string command = commands[0];
      (void)one(command.replace(command.find('#'), 1, std::to_string(i)));
    }
    HistoryPlace place;
    const size_t whole_bytes = tell(one, other, "k", &place);
    const Stamp since = one.replica.clock().last();
    for (size_t i = 1; i < commands.size(); ++i) (void)one(commands[i]);
    CHECK(tell(one, other, "k", &(place = {}), since) < whole_bytes / 20);
    CHECK(other.describe() == one.describe());
  }
}

TEST_CASE("who has been nowhere and waits is not told all of a large key") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  fill(one, 5000);
  (void)one.version("h");
  HistoryPlace place = HistoryPlace::waiting();
  CHECK(tell(one, other, "h", &place) == 0);
  CHECK(place.is_postponed());
  // Of a small one he is.
  (void)one("HSET small f v");
  place = {.next = 1};
  CHECK(tell(one, other, "small", &place) > 0);
}

TEST_CASE("who was there too long ago is not told all of a large key, nor all who ask at a time") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  one.replica.history_limits.bytes_max = 2000;
  fill(one, 5000);
  (void)one.version("h");
  HistoryPlace place;
  CHECK(tell(one, other, "h", &place) > 50'000);
  fill(one, 100);
  CHECK(tell(one, other, "h", &place) == 0);
  CHECK(place.is_postponed());

  for (int i = 0; i < 1000; ++i) (void)one("SADD s m" + std::to_string(i));
  (void)one.version("s");
  const HistoryPlace waiting = HistoryPlace::waiting();
  CHECK(tell(one, other, "s", &(place = waiting)) > 8000);
  CHECK(tell(one, other, "s", &(place = waiting)) == 0);
  one.client.now_ms += 100;
  CHECK(tell(one, other, "s", &(place = waiting)) > 8000);
}

TEST_CASE("a key's history knows where the key had a version, while nothing was gone") {
  ReplicaNode node(1);
  fill(node, 200);
  const SlotIndex slot = node.client.keyspace().hash("h").slot();
  auto place_of = [&](Digest version) {
    return node.replica.slot(slot).history(node.replica.key_hash(0, "h"))->place_of(version);
  };
  const Digest before = node.version("h");
  const HistoryPlace place = place_of(before);
  CHECK(place.is_somewhere());
  (void)node("HSET h f1 changed");
  (void)node("HSET h f2 changed");
  const Digest after = node.version("h");
  CHECK(place_of(before) == place);
  CHECK(place_of(after).next == place.next + 2);
  (void)node("HDEL h f3");
  CHECK(!place_of(node.version("h")).is_somewhere());
}

TEST_CASE("an increment that comes late is told to who has been there") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  ReplicaNode third(3);
  for (ReplicaNode* node : {&one, &other, &third}) {
    node->replica.history_limits = {.elements_least = 1, .string_bytes_least = 1};
  }
  (void)third("INCRBY n 1000");
  one.client.now_ms += 50;
  (void)one("INCR n");
  (void)one.version("n");
  HistoryPlace place;
  (void)tell(one, other, "n", &place);
  CHECK(other("GET n") == "$1\r\n1\r\n");
  REQUIRE(one.receive(third.written.back().frame).refused.empty());
  one.client.now_ms += 50;
  (void)tell(one, other, "n", &place);
  CHECK(other("GET n") == "$4\r\n1001\r\n");
}

TEST_CASE("a node that has lost some of a key has been nowhere") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  fill(one, 200);
  (void)one("EXPIRE h 10");
  HistoryPlace place;
  (void)one.version("h");
  (void)tell(one, other, "h", &place);
  CHECK(one.version("h") == other.version("h"));
  const uint32_t losses = other.replica.losses();
  (void)one("PERSIST h");
  other.client.now_ms = one.client.now_ms += 20'000;
  CHECK(other("EXISTS h") == ":0\r\n");
  // It dropped what the new deadline says is still there.
  (void)tell(one, other, "h", &place);
  CHECK(other.replica.losses() != losses);
  place = {};
  (void)tell(one, other, "h", &place);
  CHECK(other("HLEN h") == ":200\r\n");
}

TEST_CASE("of a large string its patches are told, to who has what they changed") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  (void)one("SETRANGE s 1000000 x");
  (void)one.version("s");
  HistoryPlace place;
  CHECK(tell(one, other, "s", &place) > 1'000'000);
  for (int i = 0; i < 20; ++i) (void)one("SETBIT s " + std::to_string(7919 * i) + " 1");
  (void)one("APPEND s y");
  CHECK(tell(one, other, "s", &place) < 1500);
  CHECK(one.version("s") == other.version("s"));
  CHECK(one("GET s") == other("GET s"));
  // What was set anew is told as a whole.
  (void)one("SETRANGE s 0 " + std::string(5000, 'z'));
  (void)one("SET s " + std::string(9000, 'z'));
  CHECK(tell(one, other, "s", &place) > 9000);
  CHECK(one("GET s") == other("GET s"));
}

TEST_CASE("nothing is told that was removed, though nobody remembers the removal") {
  ReplicaNode one(1);
  ReplicaNode other(2);
  one.replica.history_limits.elements_least = 1;
  (void)one("RPUSH l a b c");
  HistoryPlace place;
  (void)one.version("l");
  (void)tell(one, other, "l", &place);
  const HistoryPlace before = place;
  (void)one("RPUSH l d");
  (void)one("RPOP l");
  (void)tell(one, other, "l", &place);
  one.collect(one.replica.clock().last());
  one.collect(one.replica.clock().last());
  other.collect(one.replica.clock().last());
  other.collect(one.replica.clock().last());
  place = before;
  (void)tell(one, other, "l", &place);
  CHECK(other("LRANGE l 0 -1") == one("LRANGE l 0 -1"));
}

TEST_CASE("two nodes that tell each other parts agree as if they had told all") {
  std::mt19937 random(20261221);
  for (int round = 0; round < 60; ++round) {
    CAPTURE(round);
    ReplicaNode nodes[] = {ReplicaNode(1), ReplicaNode(2)};
    const size_t bytes_max = 400 + random() % 4000;
    for (ReplicaNode& node : nodes)
      node.replica.history_limits = {
          .elements_least = 1, .string_bytes_least = 1, .bytes_max = bytes_max};
    HistoryPlace places[2];
    // Who is not told yet asks for all, as a pull does.
    auto tell_other = [&](size_t from) {
      (void)tell(nodes[from], nodes[1 - from], "k", &places[from]);
      if (!places[from].is_postponed()) return;
      places[from] = {};
      (void)tell(nodes[from], nodes[1 - from], "k", &places[from]);
    };
    auto draw = [&](int limit) { return std::to_string(random() % static_cast<unsigned>(limit)); };
    for (int i = 0; i < 300; ++i) {
      ReplicaNode& node = nodes[random() % 2];
      nodes[0].client.now_ms = ++nodes[1].client.now_ms;
      const std::string commands[] = {"HSET k f" + draw(40) + " " + draw(9),
                                      "HDEL k f" + draw(40),
                                      "HINCRBY k f" + draw(40) + " 1",
                                      "HINCRBY k f" + draw(40) + " -2",
                                      "ZADD k " + draw(9) + " m" + draw(9),
                                      "ZINCRBY k 1 m" + draw(9),
                                      "ZREM k m" + draw(9),
                                      "SADD k m" + draw(9),
                                      "SREM k m" + draw(9),
                                      "LPUSH k " + draw(9),
                                      "RPUSH k " + draw(9) + " " + draw(9),
                                      "LSET k 0 " + draw(9),
                                      "LTRIM k 1 -2",
                                      "DEL k"};
      // One type, or in every fifth round any.
      constexpr std::pair<size_t, size_t> kFamilies[] = {{0, 4}, {4, 3}, {7, 2}, {9, 5}, {0, 14}};
      const auto [first, count] = kFamilies[round % 5];
      (void)node(commands[first + random() % count]);
      if (random() % 5 != 0) continue;
      (void)nodes[0].version("k");
      (void)nodes[1].version("k");
      tell_other(random() % 2);
    }
    for (size_t from : {0, 1}) tell_other(from);
    if (round % 5 != 4) CHECK(nodes[0].version("k") == nodes[1].version("k"));
    for (const char* read : {"HGETALL k", "LRANGE k 0 -1", "ZRANGE k 0 -1 WITHSCORES", "SCARD k"}) {
      CHECK(nodes[0](read).size() == nodes[1](read).size());
    }
  }
}

TEST_CASE_FIXTURE(LargeKey, "an answer from before a deletion does not stand in for a later one") {
  const HistoryPlace told = answer_to(HistoryPlace::waiting());
  REQUIRE(told.is_somewhere());
  node("DEL k");
  const HistoryPlace postponed = answer_to(HistoryPlace::waiting());
  REQUIRE(postponed.is_postponed());
  CHECK(!told.reaches(postponed.if_told()));
  node.client.now_ms += 100;
  const HistoryPlace later = answer_to(told);
  CHECK((later.is_somewhere() && later.reaches(postponed.if_told())));
}

TEST_CASE_FIXTURE(LargeKey, "a node that has removed a deadline is not taken to be behind") {
  const Digest untimed = node.version("k");
  const ReplicaSlot& slot = node.replica.slot(node.client.keyspace().hash("k").slot());
  const KeyHistory* history = slot.history(node.replica.key_hash(0, "k"));
  REQUIRE(history->place_of(untimed).is_somewhere());
  node("EXPIRE k 100");
  CHECK(!history->place_of(untimed).is_somewhere());
  node("PERSIST k");
  CHECK(node.version("k") == untimed);
}

}  // namespace dyno::key_history_test
