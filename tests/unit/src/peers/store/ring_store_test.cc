// SPDX-License-Identifier: Apache-2.0
//
// What peers' frames may do to a node's data: keys that the node does not own are skipped, and
// nothing is merged from a frame that no node may have written.
#include "src/peers/store/ring_store.h"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "tests/support/cold_values.h"
#include "tests/support/delta_bytes.h"
#include "tests/support/replica_node.h"

namespace dyno::ring_store_test {
namespace {

constexpr Token kMiddle = Token{1} << 31;

// A rack of two nodes, of which this is the first, and a rack of one.
struct Fixture {
  Fixture() {
    std::vector<NodeSpec> specs = {{"dc", "r1", {0}, "host", 1},
                                   {"dc", "r1", {kMiddle}, "host", 2},
                                   {"dc", "r2", {0}, "host", 3}};
    REQUIRE(Topology::make(specs, &topology).empty());
    while (!topology.owns(self, 0)) ++self;
  }
  Token token(std::string_view name) { return node.client.keyspace().hash(name).token; }
  // The first key of that name and a number which the node owns, or does not own.
  std::string key(const std::string& name, bool own) {
    int i = 0;
    while (topology.owns(self, token(name + std::to_string(i))) != own) ++i;
    return name + std::to_string(i);
  }
  Version version(const std::string& name) { return store().version({0, name, token(name)}, true); }
  RingStore store() {
    return RingStore(node.replica, topology, self, [this] { return node.client.now_ms; });
  }

  Topology topology;
  NodeIndex self = 0;
  ReplicaNode node{1};
};

// XXH3 multiplies the first two words of a name, so the second is lost if the first cancels out
// with its secret.
std::string colliding_name(uint64_t seed, char distinct, const std::string& end) {
  const uint64_t first = 0xbe4ba423396cfeb8 + seed;
  return std::string(reinterpret_cast<const char*>(&first), sizeof first) +
         std::string(8, distinct) + std::string(16 - end.size(), '.') + end;
}

// A total of the string counter "k", as part of a delta.
Bytes& add_total(Bytes& bytes, Actor actor, __int128 whole) {
  return bytes.fact(FactKind::kTotal)
      .u8(0)
      .text("")
      .u32(actor)
      .u64(kOldest)
      .i128(whole)
      .u16(0)
      .u64(0);
}

bool is_nothing(const Version& version) {
  return version.low == 0 && version.high == 0;
}

TEST_CASE("a frame whose values do not fit into memory together is merged key by key") {
  Fixture f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode writer(2);
  // A frame has the keys of one token.
  const std::string tag = "{" + f.key("tag", true) + "}";
  const std::string keys[] = {tag + "a", tag + "b"};
  RingStore store = f.store();
  for (const std::string& key : keys) {
    (void)writer("HSET " + key + " old 1");
    REQUIRE(store.apply(writer.written.back().frame, 2).refusal == Store::Refusal::kNone);
  }
  (void)writer("MULTI");
  for (const std::string& key : keys) (void)writer("HSET " + key + " new 1");
  (void)writer("EXEC");
  const Version before = f.version(keys[0]);
  // Each try finds the value gone that the one before has had.
  size_t tries = 0;
  for (; tries < 2 * WaitingFrames::kAsksMax; ++tries) {
    if (tries <= WaitingFrames::kAsksMax) CHECK(f.version(keys[0]) == before);
    (void)cold.chill(keys[tries % 2]);
    if (store.apply(writer.written.back().frame, 2).refusal == Store::Refusal::kNone) break;
    cold.bring_back_wanted();
  }
  CHECK(tries < 2 * WaitingFrames::kAsksMax);
  cold.warm_all();
  for (const std::string& key : keys) CHECK(f.node("HLEN " + key) == ":2\r\n");
}

TEST_CASE("a late flush whose values do not fit into memory together is merged by tokens") {
  Fixture f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode writer(2);
  const std::string keys[] = {f.key("one", true), f.key("other", true)};
  // First, since it resets the counts of keys, which all nodes of a process share.
  writer.client.now_ms += 10;
  (void)writer("FLUSHALL");
  for (const std::string& key : keys) (void)f.node("HSET " + key + " old 1");
  f.node.client.now_ms += 20;
  for (const std::string& key : keys) (void)f.node("HSET " + key + " new 1");
  RingStore store = f.store();
  size_t tries = 0;
  for (; tries < 2 * WaitingFrames::kAsksMax; ++tries) {
    (void)cold.chill(keys[tries % 2]);
    if (store.apply(writer.written.back().frame, 2).refusal == Store::Refusal::kNone) break;
    cold.bring_back_wanted();
  }
  CHECK(tries < 2 * WaitingFrames::kAsksMax);
  cold.warm_all();
  for (const std::string& key : keys) CHECK(f.node("HKEYS " + key) == "*1\r\n$3\r\nnew\r\n");
  CHECK(f.node.replica.flushes().pieces(0, kAllTokens) ==
        writer.replica.flushes().pieces(0, kAllTokens));
}

TEST_CASE("a flush of some tokens is not taken for the write of a key") {
  Fixture f;
  FrameWriter frame;
  write_flush({.db = 0, .stamp = 1, .ranges = {{0, kMiddle - 1}}}, &frame);
  const std::string_view bytes = frame.finish();
  CHECK(f.store().has_flush(bytes));
  CHECK(f.store().slots_in(bytes).size() == kSlotCount);
}

TEST_CASE("keys that the node does not own are passed over, and nothing else of the frame") {
  Fixture f;
  const std::string own = f.key("k", true);
  const std::string foreign = f.key("k", false);
  Bytes both;
  for (const std::string& key : {foreign, own}) {
    both.delta(1, key).fact(FactKind::kMember).text("m");
  }
  const std::string frame = frame_of(both);
  CHECK(f.store().apply(frame, 1).refusal == Store::Refusal::kNone);
  CHECK(f.node("SCARD " + own) == ":1\r\n");
  CHECK(f.node("SCARD " + foreign) == ":0\r\n");
  CHECK(is_nothing(f.version(foreign)));
  CHECK_FALSE(is_nothing(f.version(own)));
  // Of states that were asked for, too.
  CHECK(f.store().apply_state(frame).refusal == Store::Refusal::kNone);
  CHECK(is_nothing(f.version(foreign)));
  CHECK(f.node.damaged_slot() == -1);
}

TEST_CASE("a write is refused if it has nothing for the node, or data in another rack's name") {
  Fixture f;
  const std::string own = f.key("k", true);
  Bytes foreign;
  Bytes member;
  Bytes total;
  Bytes flush;
  foreign.delta(1, f.key("k", false)).fact(FactKind::kMember).text("m");
  member.delta(1, own).fact(FactKind::kMember).text("m");
  add_total(total.delta(1, own), make_actor(2, 1), 1);
  flush.delta(1, "").fact(FactKind::kFlush);
  CHECK(f.store().apply(frame_of(foreign), 1).refusal == Store::Refusal::kBroken);
  CHECK(f.store().apply(frame_of(total), 1).refusal == Store::Refusal::kBroken);
  for (const Bytes& bytes : {member, total, flush}) {
    CHECK(f.store().apply(frame_of(bytes), 2).refusal == Store::Refusal::kBroken);
  }
  CHECK(is_nothing(f.version(own)));
  // A state has the writes of all racks.
  CHECK(f.store().apply_state(frame_of(member)).refusal == Store::Refusal::kNone);
  CHECK(f.node("SCARD " + own) == ":1\r\n");
}

TEST_CASE("of a frame with one fact that nobody may have written nothing is taken") {
  const std::string key = Fixture().key("k", true);
  auto member = [&](Bytes& bytes) -> Bytes& {
    return bytes.delta(2, key).fact(FactKind::kMember).text("m");
  };
  Bytes whole;
  Bytes unknown;
  Bytes future;
  Bytes flush;
  member(whole).fact(FactKind::kMember).text("n");
  member(unknown).u8(200).u8(0);
  member(future).fact(FactKind::kMember).text("n").delta(1, key, 0, kNewest).fact(FactKind::kClear);
  member(flush).fact(FactKind::kFlush);
  for (const Bytes& bad : {unknown, flush, future}) {
    Fixture f;
    bool is_future = bad.str() == future.str();
    CHECK(f.store().apply(frame_of(bad), 1).refusal ==
          (is_future ? Store::Refusal::kTooEarly : Store::Refusal::kBroken));
    CHECK(is_nothing(f.version(key)));
    CHECK(f.node("EXISTS " + key) == ":0\r\n");
    CHECK(f.store().apply(frame_of(whole), 1).refusal == Store::Refusal::kNone);
    CHECK(f.node("SCARD " + key) == ":2\r\n");
    // Frames before a broken one are whole; what follows it is not looked at.
    Bytes third;
    third.delta(1, key).fact(FactKind::kMember).text("o");
    CHECK(f.store().apply(frame_of(third) + frame_of(unknown) + frame_of(flush), 1).refusal ==
          Store::Refusal::kBroken);
    CHECK(f.node("SCARD " + key) == ":3\r\n");
    // Of states that were asked for it is passed over.
    Bytes fourth;
    fourth.delta(1, key).fact(FactKind::kMember).text("p");
    auto applied = f.store().apply_state(frame_of(bad) + frame_of(fourth));
    CHECK(applied.refusal != Store::Refusal::kNone);
    CHECK(applied.passed_over);
    CHECK(f.node("SCARD " + key) == ":4\r\n");
    CHECK(f.node.damaged_slot() == -1);
  }
}

TEST_CASE("a paged value with counters and tombstones is compared as if it were in memory") {
  Fixture f;
  ColdValues cold(f.node.client, &f.node.replica);
  const std::string key = f.key("k", true);
  for (int i = 0; i < 200; ++i) f.node("HINCRBY " + key + " f" + std::to_string(i) + " 1");
  f.node("HDEL " + key + " f7");
  auto digest = [&] { return f.store().digest(slot_of(f.token(key)), {0, UINT32_MAX}, false); };
  const SlotDigest in_memory = digest();
  CHECK_FALSE(is_nothing(in_memory.dead));
  REQUIRE(cold.page(key));
  REQUIRE(cold.page_out().empty());
  CHECK(digest().live == in_memory.live);
  CHECK(digest().dead == in_memory.dead);
}

TEST_CASE("the writes of a key that was dropped here do not show that it is complete") {
  Fixture f;
  f.node.replica.history_limits.elements_copied = 1;
  const RequestKey key{0, f.key("k", true), f.token(f.key("k", true))};
  RingStore store = f.store();
  f.node("SADD " + key.name + " a b");
  CHECK(store.may_await(key));
  f.node.locked(key.name, [&] { f.node.replica.forget_key(slot_of(key.token), 0, key.name); });
  f.node("SADD " + key.name + " c d");
  CHECK_FALSE(store.may_await(key));
}

TEST_CASE("an answer to an earlier question does not undo the place that a pull has brought") {
  Fixture f;
  f.node.replica.history_limits.elements_least = 1;
  const RequestKey key{0, f.key("k", true), f.token(f.key("k", true))};
  RingStore store = f.store();
  f.node("SADD " + key.name + " a b");
  const HistoryPlace pulled{7, 5};
  (void)store.apply_rest(key, 2, pulled, store.losses(), {});
  CHECK_FALSE(store.has_had(key, 2, HistoryPlace{7, 6}.postponed(true), {}));
  CHECK(store.had_from(2, key) == pulled);
}

TEST_CASE("a write is merged when its value has come back, even if that has filled memory") {
  Fixture f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode other{2};
  const std::string key = f.key("k", true);
  f.node("SADD " + key + " one");
  REQUIRE(cold.chill(key));
  other("SADD " + key + " two");
  other("SADD " + key + " three");
  RingStore store = f.store();
  CHECK(store.apply(other.written[0].frame, 2).refusal == Store::Refusal::kNotYet);
  cold.bring_back_wanted();
  cold.set_full(true);
  CHECK(store.apply(other.written[1].frame, 2).refusal == Store::Refusal::kNotYet);
  CHECK(store.apply(other.written[0].frame, 2).refusal == Store::Refusal::kNone);
}

TEST_CASE("in a turn as many writes are merged as there is time for, and a few in any case") {
  Fixture f;
  RingStore store = f.store();
  const std::string key = f.key("k", true);
  auto frame = [&](int i) {
    Bytes bytes;
    bytes.delta(1, key).fact(FactKind::kMember).text(std::to_string(i));
    return frame_of(bytes);
  };
  auto merged_in = [&](int64_t budget_us) {
    store.begin_turn(budget_us);
    int merged = 0;
    while (merged < 100 && store.apply(frame(merged), 1).refusal == Store::Refusal::kNone) ++merged;
    return merged;
  };
  const int least = merged_in(0);
  CHECK(least > 0);
  CHECK(least < 10);
  CHECK(store.is_out_of_time());
  CHECK(store.apply(frame(0), 1).refusal == Store::Refusal::kNoTime);
  // States are not concerned: an answer has no more of them than so much.
  CHECK(store.apply_state(frame(0)).refusal == Store::Refusal::kNone);
  CHECK(merged_in(60'000'000) == 100);
  CHECK_FALSE(store.is_out_of_time());
  CHECK(f.node("SCARD " + key) == ":100\r\n");
}

TEST_CASE("the time that a batch takes to decode is not taken from its merging") {
  constexpr std::chrono::milliseconds kBudget{200};
  Fixture f;
  RingStore store = f.store();
  Bytes write;
  write.delta(1, f.key("k", true)).fact(FactKind::kMember).text("m");
  const std::string frame = frame_of(write);
  store.begin_turn(std::chrono::microseconds(kBudget).count());
  std::this_thread::sleep_for(kBudget);
  for (int i = 0; i < 10; ++i) CHECK(store.apply(frame, 1).refusal == Store::Refusal::kNone);
}

TEST_CASE("writes that came together wait together while a long command has the slot of one") {
  Fixture f;
  const std::string free = f.key("free", true);
  const std::string taken = f.key("taken", true);
  std::string frames;
  for (const std::string& key : {free, taken}) {
    Bytes write;
    write.delta(1, key).fact(FactKind::kMember).text("m");
    frames += frame_of(write);
  }
  RingStore store = f.store();
  SlotLock& lock = f.node.client.keyspace().slot(slot_of(f.token(taken))).lock;
  lock.lock();
  CHECK(store.apply(frames, 1).refusal == Store::Refusal::kNoTime);
  CHECK(store.awaits_slot());
  const SlotDigest meanwhile = store.digest(slot_of(f.token(taken)), {0, UINT32_MAX}, true);
  lock.unlock();
  CHECK(f.node("EXISTS " + free) == ":0\r\n");
  CHECK(!(store.digest(slot_of(f.token(taken)), {0, UINT32_MAX}, true) == meanwhile));
  CHECK(store.apply(frames, 1).refusal == Store::Refusal::kNone);
  CHECK(f.node("EXISTS " + free + " " + taken) == ":2\r\n");
}

TEST_CASE("the erasing of foreign keys does not wait for a long command") {
  Fixture f;
  const std::string foreign = f.key("foreign", false);
  f.node("SET " + foreign + " v");
  f.node.replica.set_ranges(f.topology.node(f.self).held);
  RingStore store = f.store();
  for (const SlotIndex slot : {slot_of(f.token(foreign)), SlotIndex{0}}) {
    SlotLock& lock = f.node.client.keyspace().slot(slot).lock;
    lock.lock();
    CHECK_FALSE(store.drop_foreign());
    lock.unlock();
  }
  CHECK(store.drop_foreign());
  CHECK(f.node("EXISTS " + foreign) == ":0\r\n");
}

TEST_CASE("the pages of a slot have each key once, and a removed key that is written again") {
  Fixture f;
  const std::string tag = "{" + f.key("tag", true) + "}";
  const SlotIndex slot = slot_of(f.token(tag));
  constexpr size_t kKeys = 1000;
  for (size_t i = 0; i < kKeys; ++i) {
    (void)f.node("SET " + tag + std::to_string(i) + " v");
    if (i % 2 == 0) (void)f.node("DEL " + tag + std::to_string(i));
  }
  RingStore store = f.store();
  std::set<uint64_t> hashes;
  ListPage page{.keys_max = 100};
  do {
    std::vector<KeyDigest> keys;
    page.first_hash = store.list(slot, kAllTokens, page, &keys);
    CHECK(keys.size() == 100);
    for (const KeyDigest& key : keys) hashes.insert(key.hash);
    for (size_t i = 0; i < kKeys; i += 2) (void)f.node("SET " + tag + std::to_string(i) + " again");
  } while (page.first_hash != 0);
  CHECK(hashes.size() == kKeys);
  std::string frames;
  const std::vector<uint64_t> asked(hashes.begin(), hashes.end());
  REQUIRE(store.export_hashes(slot, kAllTokens, asked, SIZE_MAX, nullptr, &frames) == kKeys);
  Fixture other;
  other.node.client.now_ms = f.node.client.now_ms;
  CHECK(other.store().apply_state(frames).refusal == Store::Refusal::kNone);
  CHECK(other.node.digest() == f.node.digest());
}

TEST_CASE("keys and fields whose hashes a client has made equal stay apart, and are repaired") {
  Fixture f;
  const DigestHash& hash = f.node.replica.hash();
  const std::string tag = "{" + f.key("tag", true) + "}";
  std::vector<std::string> keys;
  std::vector<std::string> fields;
  for (char i = 'a'; i <= 'd'; ++i) {
    keys.push_back(colliding_name(hash.secret() + 1, i, tag));
    fields.push_back(colliding_name(~hash.secret(), i, tag));
    REQUIRE(hash.key(0, keys.back()) == hash.key(0, keys[0]));
    REQUIRE(hash.element(fields.back()) == hash.element(fields[0]));
  }
  f.node.run({"INCR", keys[0]});
  f.node.run({"RPUSH", keys[1], "x", "y"});
  f.node.run({"SET", keys[2], "v"});
  f.node.run({"DEL", keys[2]});
  for (const std::string& field : fields) f.node.run({"HSET", keys[3], field, "v"});
  f.node.run({"HEXPIRE", keys[3], "100", "FIELDS", "1", fields[0]});
  f.node.run({"HDEL", keys[3], fields[1]});
  CHECK(f.node.run({"LPOP", keys[1]}) == bulk_reply("x"));
  CHECK(f.node.damaged_slot() == -1);

  ReplicaNode other(2);
  for (size_t i = 0; i < 3; ++i) REQUIRE(other.receive(f.node.written[i].frame).refused == "");
  const SlotIndex slot = slot_of(f.token(tag));
  RingStore store = f.store();
  std::vector<KeyDigest> listed;
  CHECK(store.list(slot, kAllTokens, {.keys_max = 1}, &listed) == 0);
  REQUIRE(listed.size() == 1);
  std::string part;
  std::string frames;
  CHECK(store.export_hashes(slot, kAllTokens, {&listed[0].hash, 1}, 1, &part, &frames) == 1);
  REQUIRE(other.receive(frames, FrameOrigin::kState).refused == "");
  CHECK(other.describe() == f.node.describe());
  CHECK(other.digest() == f.node.digest());
}

TEST_CASE("a node that has missed a flush differs, even if neither has a key") {
  Fixture flushed;
  flushed.node("FLUSHALL");
  const TokenRange range{0, kMiddle - 1};
  CHECK(flushed.store().digest(0, range, false).dead !=
        Fixture().store().digest(0, range, false).dead);
}

TEST_CASE("the removal of a member is compared until the horizon, even if increments follow it") {
  Fixture f;
  const std::string key = f.key("k", true);
  const SlotIndex slot = slot_of(f.token(key));
  const auto has_tombstones = [&] {
    return !is_nothing(f.store().digest(slot, {0, kMiddle - 1}, false).dead);
  };
  f.node("ZADD " + key + " 1 other");
  f.node("ZINCRBY " + key + " 8 m");
  const Stamp before = f.node.replica.clock().last();
  f.node("ZREM " + key + " m");
  f.node("ZINCRBY " + key + " 1 m");
  f.node.collect(before);
  CHECK(has_tombstones());
  f.node.collect(f.node.replica.clock().last());
  CHECK_FALSE(has_tombstones());
}

TEST_CASE("totals that no counter reaches add up the same in any order, and are answered") {
  constexpr __int128 kMost = static_cast<__int128>(~static_cast<unsigned __int128>(0) >> 1);
  const std::string key = Fixture().key("k", true);
  std::string values[2];
  for (int order = 0; order < 2; ++order) {
    Fixture f;
    for (int i = 0; i < 3; ++i) {
      Bytes bytes;
      bytes.delta(1, key);
      int turn = order == 0 ? i : 2 - i;
      add_total(bytes, make_actor(static_cast<uint8_t>(1 + turn), 1),
                turn == 2 ? kMost : -kMost - 1);
      CHECK(f.store().apply_state(frame_of(bytes)).refusal == Store::Refusal::kNone);
    }
    values[order] = f.node("GET " + key);
    values[order] += f.node("INCR " + key);
    CHECK(f.node.damaged_slot() == -1);
  }
  CHECK(values[0] == values[1]);
  CHECK(values[0].starts_with("$"));
}

TEST_CASE("a frame of more actors than a counter has is refused, and nothing of it is taken") {
  const std::string key = Fixture().key("k", true);
  for (const uint32_t more : {0, 1}) {
    Fixture f;
    const uint32_t count = SharedCounter::kActorsMax + more;
    Bytes bytes;
    bytes.delta(2 * count, key);
    // Whoever counts twice in a transaction is one actor.
    for (uint32_t i = 0; i < 2 * count; ++i) add_total(bytes, make_actor(1, i / 2), 1);
    const auto refusal = f.store().apply(frame_of(bytes), 1).refusal;
    CHECK(refusal == (more == 0 ? Store::Refusal::kNone : Store::Refusal::kBroken));
    CHECK(f.node("GET " + key) == (more == 0 ? "$5\r\n65536\r\n" : "$-1\r\n"));
    CHECK(is_nothing(f.version(key)) == (more != 0));
    CHECK(f.node.damaged_slot() == -1);
  }
}

TEST_CASE("a node whose clock was set back keeps its later writes when it drops what is older") {
  Fixture f;
  const std::string old_key = f.key("old", true);
  const std::string new_key = f.key("new", true);
  f.node("SET " + old_key + " v");
  const Stamp limit = f.node.replica.clock().last();
  f.node.client.now_ms += 10;
  f.node("SET " + new_key + " v");
  f.node.client.now_ms -= 10'000;
  RingStore store = f.store();
  for (int i = 0; i < 100000 && !store.drop_until(limit, {}); ++i) {
  }
  CHECK(f.node("EXISTS " + old_key) == ":0\r\n");
  CHECK(f.node("GET " + new_key) == "$1\r\nv\r\n");
  CHECK(f.node.damaged_slot() == -1);
}

TEST_CASE("ring store: holds that overlap do not stop the watermark") {
  Fixture f;
  RingStore store = f.store();
  const Stamp first = store.watermark();
  const Stamp older = store.hold_watermark();
  REQUIRE(store.observe(first_stamp_of(f.node.client.now_ms + 1)));
  const Stamp second = store.clock();
  CHECK(store.watermark() == first);
  const Stamp newer = store.hold_watermark();
  REQUIRE(store.observe(first_stamp_of(f.node.client.now_ms + 2)));
  store.release_watermark(older);
  CHECK(store.watermark() == second);
  store.release_watermark(newer);
  CHECK(store.watermark() > second);
}

// All that the node has written, as an entry of a log has it.
std::string entry_of(const ReplicaNode& leader) {
  std::string frames;
  for (const auto& each : leader.written) frames += each.frame;
  return frames;
}

TEST_CASE("a committed entry is merged in turns, and waits for values on disk") {
  Fixture f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode leader(2);
  const std::string key = f.key("k", true);
  const std::string hash = f.key("h", true);
  (void)f.node("HSET " + hash + " old 1");
  for (int i = 0; i < 100; ++i) (void)leader("INCR " + key);
  (void)leader("HSET " + hash + " new 1");
  (void)cold.chill(hash);
  const std::string entry = entry_of(leader);
  std::string_view rest = entry;
  RingStore store = f.store();
  const auto apply = [&](size_t bytes_max) {
    const Store::Committed done = store.apply_committed(rest, leader.written[0].stamp, bytes_max);
    CHECK(done.unmerged.empty());
    rest.remove_prefix(done.taken);
    return !done.has_to_wait;
  };
  CHECK(apply(1));
  CHECK((rest.size() < entry.size() && rest.size() > entry.size() / 2));
  CHECK(!apply(SIZE_MAX));
  CHECK(rest == leader.written.back().frame);
  cold.bring_back_wanted();
  CHECK((apply(SIZE_MAX) && rest.empty()));
  CHECK(f.node("GET " + key) == "$3\r\n100\r\n");
  CHECK(f.node("HLEN " + hash) == ":2\r\n");
}

TEST_CASE("a committed entry counts as of its own time, whatever the clock here shows") {
  for (const int64_t lead_ms : {-3'600'000, 3'600'000}) {
    Fixture f;
    ReplicaNode leader(2);
    const std::string key = f.key("k", true);
    (void)leader("SET " + key + " v PX 100");
    (void)leader("PERSIST " + key);
    f.node.client.now_ms += lead_ms;
    RingStore store = f.store();
    for (const auto& each : leader.written) {
      const Store::Committed done = store.apply_committed(each.frame, each.stamp, SIZE_MAX);
      CHECK((done.taken == each.frame.size() && done.unmerged.empty()));
    }
    CHECK(f.node("GET " + key) == "$1\r\nv\r\n");
  }
}

TEST_CASE("what cannot be merged of a committed entry is reported, and holds up nothing") {
  Fixture f;
  ReplicaNode leader(2);
  const std::string key = f.key("k", true);
  (void)leader("SET " + key + " " + std::string(10'000, 'x'));
  (void)leader("APPEND " + key + " y");
  RingStore store = f.store();
  const ReplicaNode::Written& patch = leader.written.back();
  CHECK(store.apply_committed(patch.frame, patch.stamp, SIZE_MAX).unmerged == patch.tokens);
  for (const std::string& broken :
       {std::string("?"), std::string(20, '\0'), patch.frame.substr(0, 20)}) {
    const Store::Committed done = store.apply_committed(broken, patch.stamp, SIZE_MAX);
    CHECK((done.taken == broken.size() && !done.has_to_wait));
  }
}

TEST_CASE("an entry is split into frames for streams") {
  Fixture f;
  ReplicaNode leader(2);
  const std::string own = f.key("k", true);
  const std::string foreign = f.key("k", false);
  (void)leader("FLUSHALL");
  (void)leader.run({"MSET", own, "1", foreign, "2", "", "3"});
  RingStore store = f.store();
  const std::vector<Token> tokens = store.tokens_in(entry_of(leader));
  CHECK(std::set(tokens.begin(), tokens.end()) ==
        std::set{f.token(own), f.token(foreign), f.token("")});
  CHECK(store.has_flush(entry_of(leader)));
  for (const Frame& frame : store.split(entry_of(leader), 7)) {
    CHECK(frame.stamp == 7);
    if (frame.tokens.empty()) continue;
    const auto is_own = [&](Token token) { return f.topology.owns(f.self, token); };
    CHECK(std::ranges::all_of(frame.tokens, is_own) == std::ranges::any_of(frame.tokens, is_own));
  }
}

TEST_CASE("keys that are undone leave no trace, and become what another member has") {
  for (const auto& [first, then] : {std::pair<std::string, std::string>{"SET k 1", "DEL k"},
                                    {"PING", "SET k 1 EX 100"},
                                    {"INCR k", "INCRBY k 5"},
                                    {"HSET k a 1", "HSET k b 1"},
                                    {"RPUSH k a b", "LPOP k"},
                                    {"XADD k 1-1 f v", "XADD k 2-1 f v"}}) {
    Fixture f;
    ReplicaNode follower(2);
    (void)f.node("SET other 1");
    (void)f.node(first);
    for (const auto& each : std::exchange(f.node.written, {})) (void)follower.receive(each.frame);
    const Version committed = f.version("k");
    const std::string dump = f.node("DUMP k");
    (void)f.node(then);
    CHECK(f.store().undo(entry_of(f.node), /*keeps_actor=*/false));
    CHECK(is_nothing(f.version("k")));
    CHECK(f.node("EXISTS k other") == ":1\r\n");
    f.node.pull(follower);
    CHECK(f.version("k") == committed);
    CHECK(f.node("DUMP k") == dump);
    CHECK(f.node.damaged_slot() == -1);
  }
}

}  // namespace
}  // namespace dyno::ring_store_test
