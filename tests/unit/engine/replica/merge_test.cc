// SPDX-License-Identifier: Apache-2.0
//
// How replicas merge concurrent writes where the outcome is easy to get wrong: one case each, with
// the writes that lead to it.
#include <doctest/doctest.h>

#include <random>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/delta_bytes.h"
#include "tests/support/replica_trio.h"

namespace dyno::merge_test {
namespace {

TEST_CASE("a key that was another type for a while begins with nothing, where it is written too") {
  Trio trio;
  trio.a("HINCRBY k counter 7");
  const std::vector<std::string> late = Trio::take(trio.a);
  trio.advance(1);
  trio.b("INCRBY k 4");
  trio.share(trio.b);
  trio.c("DEL k");  // Has not heard of the hash.
  trio.share(trio.c);
  for (ReplicaNode* node : {&trio.b, &trio.c}) Trio::tell(*node, late);
  trio.check_equal();
  trio.advance(1);
  trio.b("HSETNX k field value");
  trio.share(trio.b);
  trio.check_equal();
  CHECK(trio.a("HLEN k") == ":1\r\n");
}

TEST_CASE("a deadline of an emptied key does not come back with the next of its name") {
  for (const char* make : {"SADD k m", "HSET k m v", "HINCRBY k m 1", "ZADD k 1 m", "RPUSH k m"}) {
    CAPTURE(make);
    Trio trio;
    trio.a(make);
    trio.share(trio.a);
    trio.advance(1);
    for (const char* end : {"SREM k m", "HDEL k m", "ZREM k m", "LPOP k"}) trio.a(end);
    CHECK(trio.a("EXISTS k") == ":0\r\n");
    trio.advance(1);
    trio.b("EXPIRE k 100");  // Has not heard that the key is gone.
    const std::vector<std::string> late = Trio::take(trio.b);
    trio.share(trio.a);
    trio.advance(1);
    trio.c(make);
    trio.share(trio.c);
    for (ReplicaNode* node : {&trio.a, &trio.c}) Trio::tell(*node, late);
    trio.check_equal();
    CHECK(trio.a("TTL k") == ":-1\r\n");
  }
}

TEST_CASE("what survives an eviction keeps the deadline of its key; a new key does not") {
  for (const char* write : {"INCR k", "HINCRBY k f 1", "RPUSH k v"}) {
    for (const bool has_heard : {false, true}) {
      CAPTURE(write);
      Trio trio;
      trio.a(write);
      trio.a("PEXPIRE k 5000");
      trio.share(trio.a);
      trio.advance(1);
      trio.a.evict("k");
      if (has_heard) trio.share(trio.a);
      trio.b(write);
      trio.share(trio.b);
      trio.share(trio.a);
      trio.check_equal();
      CHECK(trio.c("PTTL k") == (has_heard ? ":-1\r\n" : ":4999\r\n"));
    }
  }
}

TEST_CASE("the deadline of a deleted key does not reach the next key of that name") {
  Trio trio;
  trio.a("HINCRBY j n 1");
  trio.a("PEXPIRE j 5000");
  trio.share(trio.a);
  trio.b("PERSIST j");
  trio.advance(1);
  trio.a("DEL j");
  trio.advance(1);
  trio.b("HSET j theirs 1");
  trio.share(trio.a);
  trio.share(trio.b);
  trio.check_equal();
  CHECK(trio.c("PTTL j") == ":-1\r\n");
}

TEST_CASE("a key that changes its type does not repeat the counters of its earlier lives") {
  Trio trio;
  for (int i = 0; i < 20; ++i) trio.a("HINCRBY k " + std::to_string(i) + " 1");
  for (const char* command : {"DEL k", "SET k v", "DEL k", "HSET k f v"}) trio.a(command);
  CHECK(trio.a.written.back().frame.size() < 100);
  trio.share(trio.a);
  trio.check_equal();
}

TEST_CASE("a key that expires again and again does not repeat the counters of its earlier lives") {
  Trio trio;
  std::vector<size_t> first_bytes;
  for (int life = 0; life < 8; ++life) {
    for (int i = 0; i < 20; ++i) {
      trio.a("HINCRBY k " + std::to_string(1000 + life * 20 + i) + " 1");
      if (i == 0) first_bytes.push_back(trio.a.written.back().frame.size());
    }
    trio.a("PEXPIRE k 10");
    trio.share(trio.a);
    trio.check_equal();
    CHECK(trio.c("HLEN k") == ":20\r\n");
    trio.advance(20);
  }
  CHECK(first_bytes.back() < 2 * first_bytes[1]);
}

TEST_CASE("an increment that was made in time expires with a key that is evicted too late") {
  Trio trio;
  trio.a("INCR k");
  trio.a("PEXPIRE k 10");
  trio.share(trio.a);
  trio.advance(1);
  trio.b("INCR k");
  trio.advance(20);
  trio.a.evict("k");
  trio.share(trio.a);
  trio.share(trio.b);
  for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) CHECK((*node)("EXISTS k") == ":0\r\n");
  trio.check_equal();
}

TEST_CASE("nothing stays of a flushed counter, or of a deadline that came too late") {
  Trio trio;
  trio.a.client.session().db = 1;
  trio.a("SET other v");
  trio.a.client.session().db = 0;
  trio.a("INCR counter");
  trio.a("SET k v");
  trio.share(trio.a);
  trio.advance(1);
  trio.a("FLUSHDB");
  trio.advance(1);
  trio.b("PEXPIRE k 100000");
  for (int round = 0; round < 4; ++round) {
    for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) trio.share(*node);
    trio.advance(10);
    for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) {
      node->collect(first_stamp_of(node->client.now_ms - 1));
    }
  }
  for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) {
    CHECK(node->replica.counts().tombstones() == 0);
  }
}

TEST_CASE("SET KEEPTTL keeps no deadline of a former key") {
  Trio trio;
  trio.a("SADD emptied m");
  trio.a("EXPIRE emptied 100");
  trio.a("SREM emptied m");
  trio.a("SET expired v PX 10");
  trio.advance(20);
  for (const char* key : {"emptied", "expired"}) trio.a(std::string("SET ") + key + " v KEEPTTL");
  trio.share(trio.a);
  for (const char* key : {"emptied", "expired"}) {
    CHECK(trio.b(std::string("TTL ") + key) == ":-1\r\n");
  }
  trio.check_equal();
}

TEST_CASE("a string that becomes a HyperLogLog, or the other way round, keeps its deadline") {
  for (const char* change : {"PFADD copy b", "APPEND k x", "SETRANGE k 3 x"}) {
    CAPTURE(change);
    Trio trio;
    trio.a("PFADD k a");
    trio.a("PEXPIRE k 1000");
    trio.a("COPY k copy");
    trio.share(trio.a);
    trio.advance(10);
    trio.a(change);
    trio.share(trio.a);
    trio.check_equal();
    for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) {
      CHECK((*node)("PTTL k") == ":990\r\n");
      CHECK((*node)("PTTL copy") == ":990\r\n");
    }
    trio.advance(1000);
    CHECK(trio.b("EXISTS k copy") == ":0\r\n");
  }
}

TEST_CASE("a string that was evicted once, or was a list, needs no record for good") {
  ReplicaNode node(1);
  node("SET evicted v");
  node.evict("evicted");
  node("RPUSH list v");
  node("LPOP list");
  for (const char* key : {"evicted", "list"}) node(std::string("SET ") + key + " v");
  CHECK(node.replica.counts().records == 1);
  node.client.now_ms += 1000;
  node.collect(first_stamp_of(node.client.now_ms));
  CHECK(node.replica.counts().records == 0);
  CHECK(node.replica.counts().element_tombstones == 0);
  CHECK(node.damaged_slot() == -1);
}

TEST_CASE("a string that is set anew keeps nothing of its eviction") {
  ReplicaNode node(1);
  node("SET evicted v");
  node.evict("evicted");
  CHECK(node.replica.counts().element_tombstones == 1);
  node("SET evicted v");
  ReplicaNode other(2);
  for (const ReplicaNode::Written& each : node.written)
    CHECK(other.receive(each.frame).refused == "");
  for (ReplicaNode* each : {&node, &other}) {
    CHECK(each->replica.counts().records == 0);
    CHECK(each->replica.counts().element_tombstones == 0);
    CHECK(each->replica.counts().tombstone_bytes == 0);
    CHECK(each->damaged_slot() == -1);
  }
}

TEST_CASE("items that were taken from a list count for what their tombstones take") {
  ReplicaNode node(1);
  for (int i = 0; i < 1000; ++i) node("RPUSH queue " + std::to_string(i));
  node("LPOP queue 1000");
  CHECK(node.replica.counts().element_tombstones == 1000);
  CHECK(node.replica.counts().tombstone_bytes < 20'000);
  node("SET key v");
  node.evict("key");
  node.client.now_ms += 11'000;
  node.collect(first_stamp_of(node.client.now_ms - 1));
  node.collect(first_stamp_of(node.client.now_ms - 1));
  CHECK(node.replica.counts().element_tombstones == 0);
  CHECK(node.replica.counts().tombstone_bytes == 0);
}

TEST_CASE("counters that are gone count as tombstones, but never go before their time") {
  ReplicaNode node(1);
  const Replica::Counts& counts = node.replica.counts();
  node("INCR n");
  node.evict("n");
  CHECK(counts.tombstone_bytes > 0);
  CHECK(counts.tombstone_bytes <= 100);
  node("HINCRBY h f 1");
  node("DEL h");
  CHECK(counts.gone_keys == 2);
  SUBCASE("by themselves") {}
  SUBCASE("through a flush") {
    node("FLUSHALL");
  }
  node.client.limits().maxmemory_bytes = 1;
  node.client.limits().maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kAllKeysLru);
  node.client.now_ms += 11'000;
  node.collect(0);
  CHECK(counts.gone_keys == 2);
  for (int step = 0; step < 3; ++step) {
    node.client.now_ms += 1000;
    node.collect(first_stamp_of(node.client.now_ms - 1));
  }
  CHECK(counts.records == 0);
  CHECK(counts.tombstones() == 0);
  CHECK(counts.tombstone_bytes == 0);
}

TEST_CASE("a node that is alone forgets a removed counter as soon as it has loaded the key") {
  ReplicaNode writer(1);
  writer("HSET h f v");
  writer("HINCRBY h n 1");
  writer("HDEL h n");
  ReplicaNode node(1);
  node.replica.set_sink(nullptr);
  node.pull(writer);
  const SlotIndex slot = node.client.keyspace().hash("h").slot();
  (void)node.replica.collect_loaded(slot, 0, "h", writer.replica.clock().last(),
                                    node.client.now_ms);
  CHECK_FALSE(node.replica.slot(slot).has_counters());
  CHECK(node.describe() == writer.describe());
}

TEST_CASE("the tombstones of many keys with one tag go in steps") {
  constexpr int kKeys = 40'000;
  ReplicaNode node(1);
  for (int i = 0; i < kKeys; ++i) node("SET {t}" + std::to_string(i) + " v");
  for (int i = 0; i < kKeys; ++i) node("DEL {t}" + std::to_string(i));
  const SlotIndex slot = node.client.keyspace().hash("{t}").slot();
  const auto collect = [&](Stamp horizon) {
    return node.replica.collect(slot, horizon, node.client.now_ms);
  };
  CHECK_FALSE(collect(0));
  const Stamp horizon = node.replica.clock().last();
  CHECK(collect(horizon));
  CHECK(node.replica.counts().gone_keys > kKeys / 2);
  while (collect(horizon)) {
  }
  CHECK(node.replica.counts().gone_keys == 0);
}

TEST_CASE("a deletion that takes a hash at once spares the increment that it has not seen") {
  ReplicaNode deletes(1);
  ReplicaNode counts(2);
  deletes("HSET h a 1 b 2 c 3 d 4 e 5 n 10");
  deletes("HEXPIRE h 99 FIELDS 2 a n");
  counts.pull(deletes);
  counts("HINCRBY h n 1");
  counts.client.now_ms = ++deletes.client.now_ms;
  deletes("DEL h");
  REQUIRE(counts.receive(deletes.written.back().frame).refused.empty());
  CHECK(counts("HGETALL h") == "*2\r\n$1\r\nn\r\n$1\r\n1\r\n");
  deletes.pull(counts);
  CHECK(counts.describe() == deletes.describe());
  CHECK(counts.digest() == deletes.digest());
  CHECK(counts.damaged_slot() == -1);
}

TEST_CASE("a node that evicts nothing keeps its tombstones, however much room they take") {
  ReplicaNode node(1);
  node("SET k v");
  node("DEL k");
  SUBCASE("of maxmemory") {
    node.client.limits().maxmemory_bytes = 1;
  }
  SUBCASE("of the machine") {
    node.client.limits().machine_bytes = 1;
  }
  node.client.now_ms += 11'000;
  node.collect(0);
  CHECK(node.replica.counts().gone_keys == 1);
}

TEST_CASE("tombstones leave room in a cache while a replica is away, those of evictions first") {
  ReplicaNode node(1);
  node.client.limits().maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kAllKeysLru);
  for (const char* key : {"a", "b", "c"}) node(std::string("SET ") + key + " v");
  node.evict("a");
  node.evict("b");
  node("DEL c");
  CHECK(node.replica.counts().tombstone_bytes > 0);
  node.client.now_ms += 11'000;
  node.collect(0);
  CHECK(node.replica.counts().records == 3);
  const int64_t bytes = node.replica.counts().tombstone_bytes;
  CHECK(node.replica.counts().gone_keys == 3);
  node.client.limits().maxmemory_bytes = bytes * 9 / 4;
  // What they remove may still be on its way.
  node.replica.set_lag_ms(2000);
  node.collect(0);
  CHECK(node.replica.counts().gone_keys == 3);
  node.replica.set_lag_ms(0);
  node.collect(0);
  CHECK(node.replica.counts().gone_keys == 1);
  node.client.limits().maxmemory_bytes = bytes / 3;
  node.collect(0);
  CHECK(node.replica.counts().records == 0);
  CHECK(node.replica.counts().gone_keys == 0);
  CHECK(node.replica.counts().tombstone_bytes == 0);
  CHECK(node.replica.counts().element_tombstones == 0);
  CHECK(node.damaged_slot() == -1);
}

TEST_CASE("a deadline outlasts a removal that did not empty the key for all") {
  Trio trio;
  trio.a("RPUSH k x");
  trio.a("EXPIRE k 100");
  trio.share(trio.a);
  trio.b("RPUSH k y");
  trio.a("LPOP k");
  trio.share(trio.a);
  trio.share(trio.b);
  trio.check_equal();
  CHECK(trio.c("LRANGE k 0 -1") == "*1\r\n$1\r\ny\r\n");
  CHECK(trio.c("TTL k") == ":100\r\n");
}

TEST_CASE("an earlier deadline does not take what begins the key anew, even when that comes late") {
  Trio trio;
  trio.a("RPUSH k x");
  trio.a("PEXPIRE k 50");
  trio.share(trio.a);
  trio.a("LPOP k");
  trio.share(trio.a);
  trio.advance(10);
  trio.b("RPUSH k y");
  const std::vector<std::string> late = Trio::take(trio.b);
  trio.advance(100);
  for (ReplicaNode* node : {&trio.a, &trio.c}) Trio::tell(*node, late);
  trio.check_equal();
  CHECK(trio.a("LLEN k") == ":1\r\n");
}

TEST_CASE(
    "two types with one stamp, which no writer gives, are told on in a frame that can be read") {
  Trio trio;
  const Stamp stamp = make_stamp(trio.a.client.now_ms, 0, 1);
  FrameWriter frame;
  frame.add(0, "k", {.kind = FactKind::kField, .stamp = stamp, .element = "f", .value = "v"});
  frame.add(0, "k", {.kind = FactKind::kMember, .stamp = stamp, .element = "m"});
  CHECK(trio.a.receive(frame.finish()).refused == "");
  trio.b.pull(trio.a);
  trio.c.pull(trio.b);
  trio.check_equal();
}

TEST_CASE(
    "a SET that loses to a concurrent one is counted where it was made, one that follows is not") {
  Trio trio;
  trio.a("SET k first");
  trio.share(trio.a);
  trio.advance(1);
  trio.b("SET k second");
  trio.share(trio.b);
  auto lost = [](ReplicaNode& node) { return node.replica.counts().conflicts[0].load(); };
  for (ReplicaNode* node : {&trio.a, &trio.b, &trio.c}) CHECK(lost(*node) == 0);
  std::string told;
  trio.a.replica.set_conflict_log([&](std::string_view key, Type, Stamp) { told += key; });
  trio.a("SET k of_a");
  trio.advance(1);
  trio.b("SET k of_b");
  trio.share(trio.a);
  trio.share(trio.b);
  trio.check_equal();
  CHECK(lost(trio.a) == 1);
  CHECK(told == "k");
}

TEST_CASE("a change of a large string that loses to a concurrent one is counted") {
  Trio trio;
  trio.a.run({"SET", "k", std::string(2000, 'v')});
  trio.share(trio.a);
  trio.a("APPEND k of_a");
  trio.advance(1);
  trio.b("APPEND k of_b");
  const std::vector<std::string> later = Trio::take(trio.b);
  trio.share(trio.a);
  CHECK(Trio::tell(trio.a, later).to_pull.size() == 1);
  trio.a.pull_key(trio.b, 0, "k");
  CHECK(trio.a("GETRANGE k -4 -1") == "$4\r\nof_b\r\n");
  CHECK(trio.a.replica.counts().conflicts[0] == 1);
  CHECK(trio.b.replica.counts().conflicts[0] == 0);
}

TEST_CASE("a later write is a rival, unless it surely knew of the one that it wins over") {
  Trio trio;
  trio.a("SET k of_a");
  const std::vector<std::string> write = Trio::take(trio.a);
  trio.advance(1);
  trio.b("SET k of_b");
  MergeOutcome outcome = Trio::tell(trio.b, write);
  CHECK(stamp_rack(outcome.dominated) == 2);
  CHECK_FALSE(outcome.is_followed);
  // The same node wrote once more, and that came first.
  trio.a("SET k again");
  trio.c.pull(trio.a);
  outcome = Trio::tell(trio.c, write);
  CHECK(outcome.dominated == 0);
  CHECK(outcome.is_followed);
}

TEST_CASE("who took an item out had seen it") {
  Trio trio;
  trio.a("RPUSH list v");
  const std::vector<std::string> push = Trio::take(trio.a);
  Trio::tell(trio.b, push);
  trio.advance(1);
  CHECK(trio.b("LPOP list") == "$1\r\nv\r\n");
  const MergeOutcome outcome = Trio::tell(trio.b, push);
  CHECK(outcome.dominated == 0);
  CHECK(outcome.is_followed);
}

TEST_CASE("what time has ended has met no rival") {
  Trio trio;
  trio.a("SET k v PX 10");
  const std::vector<std::string> write = Trio::take(trio.a);
  trio.advance(20);
  CHECK(Trio::tell(trio.b, write).dominated == 0);
  CHECK(Trio::tell(trio.b, write).dominated == 0);
}

TEST_CASE("whoever missed a flush learns of it with the state of any slot") {
  Trio trio;
  trio.a("MSET k v l w");
  trio.a("SADD s m");
  trio.share(trio.a);
  trio.a("FLUSHALL");
  (void)Trio::take(trio.a);
  trio.b.pull(trio.a);
  trio.c.pull(trio.b);
  trio.check_equal();
  CHECK(trio.c("EXISTS k l s") == ":0\r\n");
  trio.a("SET k again");
  trio.share(trio.a);
  trio.b.pull(trio.a);  // Tells of the flush once more, which changes nothing.
  trio.check_equal();
  CHECK(trio.b("GET k") == "$5\r\nagain\r\n");
}

TEST_CASE("changes of a large string cost what they change") {
  ReplicaNode node(1);
  CHECK(node("SETBIT k 536870911 1") == ":0\r\n");
  ReplicaNode other(2);
  CHECK(other.receive(node.written[0].frame).refused == "");
  // It takes many minutes where each looks at all 64 MB.
  for (int i = 0; i < 50'000; ++i) node.run({"SETBIT", "k", std::to_string(i), "1"});
  REQUIRE(node.written.size() == 50'001);
  for (size_t i = 1; i < node.written.size(); ++i) {
    CHECK(node.written[i].frame.size() < 100);
    CHECK(other.receive(node.written[i].frame).to_pull.empty());
  }
  CHECK(other("BITCOUNT k") == ":50001\r\n");
  CHECK(other.digest() == node.digest());
}

TEST_CASE("a sketch keeps no stamps for a copy's registers, and no room for collected ones") {
  const auto room_of = [](ReplicaNode& node) {
    const uint64_t word = node.replica.word_of(node.client.keyspace().hash("k").slot(), 0, "k");
    return ReplicaSlot::record(word)->sketch->recent.capacity();
  };
  Trio trio;
  for (int i = 0; i < 3000; ++i) trio.a("PFADD k " + std::to_string(i));
  CHECK(room_of(trio.a) > 2000);
  trio.advance(10);
  trio.a.collect(first_stamp_of(trio.a.client.now_ms));
  CHECK(room_of(trio.a) == 0);
  trio.b.pull(trio.a);
  CHECK(room_of(trio.b) == 0);
  CHECK(trio.b("PFCOUNT k") == trio.a("PFCOUNT k"));
  // Now they have folded at different stamps.
  for (int i = 3000; i < 3010; ++i) trio.a("PFADD k " + std::to_string(i));
  trio.advance(10);
  trio.a.collect(first_stamp_of(trio.a.client.now_ms));
  trio.a.pull(trio.b);
  trio.b.pull(trio.a);
  CHECK(room_of(trio.a) + room_of(trio.b) == 0);
  CHECK(trio.a.digest() == trio.b.digest());
}

TEST_CASE("a late deletion leaves the same of a sketch, whether it came by writes or by states") {
  std::mt19937 random(1);
  Trio trio;
  ReplicaNode plain(4);
  const std::array nodes{&trio.a, &trio.b, &trio.c};
  for (int round = 0; round < 1000; ++round) {
    const std::string key = std::to_string(round);
    const auto late = random() % 10;
    FrameWriter deletion;
    for (unsigned step = 0; step < 10; ++step) {
      trio.advance(1);
      const Stamp now = first_stamp_of(trio.a.client.now_ms);
      if (step == late) deletion.add(0, key, {.kind = FactKind::kClear, .stamp = now + 5});
      trio.advance(1);
      ReplicaNode& node = *nodes[random() % 3];
      if (random() % 3 == 0) node.pull_key(*nodes[random() % 3], 0, key);
      node.run({"PFADD", key, std::to_string(random() % 4), std::to_string(random() % 4)});
      plain.client.now_ms = node.client.now_ms;
      Trio::tell(plain, Trio::take(node));
    }
    for (ReplicaNode* node : nodes) trio.a.pull_key(*node, 0, key);
    const std::string_view frame = deletion.finish();
    for (ReplicaNode* node : {&trio.a, &plain}) REQUIRE(node->receive(frame).refused == "");
    REQUIRE(trio.a.version(key) == plain.version(key));
  }
}

TEST_CASE("a deletion between two additions to a sketch spares the later, in whatever order") {
  Trio trio;
  trio.a("PFADD k early both");
  trio.advance(1);
  trio.b("SET k v");
  (void)Trio::take(trio.b);
  trio.b("DEL k");
  trio.advance(1);
  trio.c("PFADD k late both");
  std::array frames{Trio::take(trio.a), Trio::take(trio.b), Trio::take(trio.c)};
  std::ranges::sort(frames);
  do {
    ReplicaNode node(4);
    for (const auto& each : frames) Trio::tell(node, each);
    CHECK(node("PFCOUNT k") == ":2\r\n");
    CHECK(node.digest() == trio.c.digest());
  } while (std::ranges::next_permutation(frames).found);
}

TEST_CASE("a flush of everything that comes late leaves a later one of a database as it is") {
  ReplicaNode node(1);
  auto later = [](int i) { return kS + (Stamp{1} << kStampRackBits) * i; };
  FrameWriter one;
  one.add(3, {}, {.kind = FactKind::kFlush, .stamp = later(2)});
  FrameWriter all;
  for (int db = 0; db < kFirstDatabaseCount; ++db) {
    all.add(db, {}, {.kind = FactKind::kFlush, .stamp = kS});
  }
  FrameWriter write;
  write.add(3, "k", {.kind = FactKind::kValue, .stamp = later(1), .value = "v"});
  for (FrameWriter* frame : {&one, &all, &write})
    CHECK(node.receive(frame->finish()).refused == "");
  node.client.session().db = 3;
  CHECK(node("EXISTS k") == ":0\r\n");
}

// Frames such as a hostile peer may send. Each case takes hours where the work is the product of
// the facts and of what is there.

// What `count` actors from `first` on added to the hash field k f, one each, the last actor first.
std::string totals_of(uint32_t first, uint32_t count) {
  FrameWriter writer;
  for (uint32_t i = count; i > 0; --i) {
    Fact fact{.kind = FactKind::kTotal, .type = Type::kHash, .stamp = kS, .element = "f"};
    fact.total = {make_actor(1, first + i - 1), kS, kS, {.whole = 1}};
    writer.add(0, "k", fact);
  }
  return std::string(writer.finish());
}

TEST_CASE("increments whose sum is no number are told as what they gave") {
  for (const char* key : {"k", "h f"}) {
    CAPTURE(key);
    Trio trio;
    const std::string name = key;
    const bool is_hash = name != "k";
    const std::string add = (is_hash ? "HINCRBYFLOAT " : "INCRBYFLOAT ") + name + " 1e4932";
    trio.a((is_hash ? "HSET " : "SET ") + name + " -1e4932");
    for (int i = 0; i < 2; ++i) {
      trio.advance(1);
      trio.a(add);
      trio.share(trio.a);
      trio.check_equal();
    }
    trio.advance(1);
    trio.b(add);
    trio.share(trio.b);
    trio.check_equal();
  }
}

TEST_CASE("a HyperLogLog with ranks that no element has is told as a string") {
  Trio trio;
  std::string sketch("HYLL\0\0\0\0\0\0\0\0\0\0\0\0", 16);
  sketch.append(6144, '\xff').append(6144, '\0');
  trio.a.run({"SET", "k", sketch});
  trio.share(trio.a);
  for (const char* add : {"PFADD k a b c d e f g h", "PFMERGE k k", "PFADD k i j k l m n o p"}) {
    CAPTURE(add);
    trio.advance(1);
    trio.a(add);
    trio.share(trio.a);
    trio.check_equal();
  }
}

TEST_CASE("a counter of very many actors, told in any order") {
  constexpr uint32_t kHalf = SharedCounter::kActorsMax / 2;
  ReplicaNode node(2);
  CHECK(node.receive(totals_of(1, kHalf)).refused == "");
  CHECK(node.receive(totals_of(kHalf, kHalf)).refused == "");
  CHECK(node("HINCRBY k f 1") == ":65536\r\n");
  CHECK(node("HGET k f") == "$5\r\n65536\r\n");
  // Of more than are kept the latest stay.
  CHECK(node.receive(totals_of(1, 300'000)).refused == "");
  CHECK(node("HGET k f") == "$5\r\n65536\r\n");
  CHECK(node("HSET k f 3") == ":0\r\n");
  CHECK(node("HGET k f") == "$1\r\n3\r\n");
  // So does what was written over it very often.
  FrameWriter writer;
  const Stamp written = node.replica.clock().last();
  for (int i = 1; i <= 200'000; ++i) {
    writer.add(0, "k", {.kind = FactKind::kField, .stamp = written + i * 256, .element = "f"});
  }
  CHECK(node.receive(writer.finish()).refused == "");
  CHECK(node("HGET k f") == "$0\r\n\r\n");
  CHECK(node.damaged_slot() == -1);
}

TEST_CASE("registers of a HyperLogLog that were raised very often, told in any order") {
  constexpr int kWrites = 1'000'000;
  ReplicaNode node(2);
  std::string frames[2];
  for (int part = 0; part < 2; ++part) {
    FrameWriter writer;
    for (int i = kWrites - part; i > 0; i -= 2) {
      const std::string raised{static_cast<char>(i % 256), static_cast<char>(i / 256 % 64), '\1'};
      writer.add(0, "k", {.kind = FactKind::kRegisters, .stamp = kS + i * 256, .value = raised});
    }
    frames[part] = writer.finish();
  }
  for (const std::string& frame : {frames[0], frames[1], frames[0]}) {
    CHECK(node.receive(frame).refused == "");
  }
  ReplicaNode other(3);
  CHECK(other.receive(frames[1]).refused == "");
  other.pull(node);
  CHECK(other("PFCOUNT k") == node("PFCOUNT k"));
  CHECK(other.digest() == node.digest());
  // What is older than a clear goes.
  FrameWriter writer;
  writer.add(0, "k", {.kind = FactKind::kClear, .stamp = kS + kWrites * 256});
  CHECK(node.receive(writer.finish()).refused == "");
  CHECK(node("PFCOUNT k") == ":1\r\n");
  CHECK(node.damaged_slot() == -1);
}

TEST_CASE("items that are gone cost no more than their runs, however many there are") {
  ReplicaNode node(2);
  node("RPUSH k a b c");
  node("LPUSH k x y z");
  const std::string pushed = node.written[1].frame;
  std::vector<Delta> deltas;
  REQUIRE(read_frame(pushed, &deltas) == "");
  Fact gone = deltas[0].facts[0];
  gone.kind = FactKind::kItemGone;
  gone.count = UINT32_MAX - 2;
  gone.item.index = 1;
  FrameWriter writer;
  for (uint32_t i = 0; i < 100'000; ++i) {
    writer.add(0, "k", gone);
    gone.count -= i % 3;
  }
  CHECK(node.receive(writer.finish()).refused == "");
  CHECK(node("LRANGE k 0 -1") == "*4\r\n$1\r\nx\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n");
  CHECK(node.replica.counts().element_tombstones == UINT32_MAX - 2);
  CHECK(node.damaged_slot() == -1);
  ReplicaNode other(3);
  other.pull(node);
  CHECK(other.describe() == node.describe());
  CHECK(other.receive(pushed).refused == "");
  CHECK(other("LLEN k") == ":4\r\n");
}

TEST_CASE("a long list whose elements were pushed one by one is merged and told in time") {
  constexpr size_t kItems = 3'000'000;
  constexpr size_t kAtOnce = 100'000;
  ReplicaNode node(2);
  for (size_t i = 0; i < kItems;) {
    FrameWriter writer;
    for (const size_t end = i + kAtOnce; i < end; ++i) {
      Fact fact{.kind = FactKind::kItem, .value = "v"};
      fact.stamp = fact.item.stamp = kOldest + (Stamp{i} << kStampRackBits);
      writer.add(0, "k", fact);
    }
    CHECK(node.receive(writer.finish()).refused == "");
  }
  CHECK(node("LLEN k") == ":3000000\r\n");
  FrameWriter state;
  node.read_key(0, "k", &state);
  CHECK(state.fact_count() > kItems);
}

TEST_CASE("what concerns a large key as a whole is done once for a frame") {
  constexpr int kMany = 100'000;
  ReplicaNode node(2);
  std::vector<std::string> add = {"SADD", "k"};
  for (int i = 0; i < kMany; ++i) add.push_back(std::to_string(i));
  node.run(add);
  const std::string shown = node.describe();
  // Each takes away what is older than itself, and so nothing.
  const auto stamp = [](int i) { return kOldest + (Stamp{1} << kStampRackBits) * i; };
  for (const FactKind kind :
       {FactKind::kClear, FactKind::kOtherType, FactKind::kScore, FactKind::kPatch}) {
    FrameWriter one;
    FrameWriter many;
    for (int i = 1; i <= kMany; ++i) {
      const Fact fact{.kind = kind, .stamp = stamp(i), .value = "v"};
      one.add(0, "k", fact);
      many.add(0, "k", fact);
      many.add(0, "l", {.kind = FactKind::kMember, .stamp = stamp(i), .element = "m"});
    }
    CHECK(node.receive(one.finish()).refused == "");
    CHECK(node.receive(many.finish()).refused == "");
    node("DEL l");
    CHECK(node.describe() == shown);
    CHECK(node.damaged_slot() == -1);
  }
}

TEST_CASE("a key whose value does not fit many patches is asked for once") {
  ReplicaNode node(2);
  FrameWriter writer;
  for (int i = 0; i < 1000; ++i) {
    writer.add(0, "k", {.kind = FactKind::kPatch, .stamp = kS, .prev = kOldest, .value = "v"});
  }
  CHECK(node.receive(writer.finish()).to_pull.size() == 1);
}

}  // namespace
}  // namespace dyno::merge_test
