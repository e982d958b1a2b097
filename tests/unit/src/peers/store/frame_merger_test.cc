// SPDX-License-Identifier: Apache-2.0
//
// What peers' frames may do to a node's data: keys that the node does not own are skipped, and
// nothing is merged from a frame that no node may have written.
#include "src/peers/store/frame_merger.h"

#include <doctest/doctest.h>

#include <chrono>
#include <thread>

#include "tests/support/cold_values.h"
#include "tests/support/delta_bytes.h"
#include "tests/support/store_node.h"

namespace dyno::frame_merger_test {
namespace {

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

TEST_CASE("a frame whose values do not fit into memory together is merged key by key") {
  StoreNode f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode writer(2);
  // A frame has the keys of one token.
  const std::string tag = "{" + f.key("tag", true) + "}";
  const std::string keys[] = {tag + "a", tag + "b"};
  RingStore store = f.store();
  for (const std::string& key : keys) {
    (void)writer("HSET " + key + " old 1");
    REQUIRE(store.merges.apply(writer.written.back().frame, 2).refusal ==
            MergeStore::Refusal::kNone);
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
    if (store.merges.apply(writer.written.back().frame, 2).refusal == MergeStore::Refusal::kNone)
      break;
    cold.bring_back_wanted();
  }
  CHECK(tries < 2 * WaitingFrames::kAsksMax);
  cold.warm_all();
  for (const std::string& key : keys) CHECK(f.node("HLEN " + key) == ":2\r\n");
}

TEST_CASE("a late flush whose values do not fit into memory together is merged by tokens") {
  StoreNode f;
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
    if (store.merges.apply(writer.written.back().frame, 2).refusal == MergeStore::Refusal::kNone)
      break;
    cold.bring_back_wanted();
  }
  CHECK(tries < 2 * WaitingFrames::kAsksMax);
  cold.warm_all();
  for (const std::string& key : keys) CHECK(f.node("HKEYS " + key) == "*1\r\n$3\r\nnew\r\n");
  CHECK(f.node.replica.flushes().pieces(0, kAllTokens) ==
        writer.replica.flushes().pieces(0, kAllTokens));
}

TEST_CASE("keys that the node does not own are passed over, and nothing else of the frame") {
  StoreNode f;
  const std::string own = f.key("k", true);
  const std::string foreign = f.key("k", false);
  Bytes both;
  for (const std::string& key : {foreign, own}) {
    both.delta(1, key).fact(FactKind::kMember).text("m");
  }
  const std::string frame = frame_of(both);
  CHECK(f.store().merges.apply(frame, 1).refusal == MergeStore::Refusal::kNone);
  CHECK(f.node("SCARD " + own) == ":1\r\n");
  CHECK(f.node("SCARD " + foreign) == ":0\r\n");
  CHECK(is_nothing(f.version(foreign)));
  CHECK_FALSE(is_nothing(f.version(own)));
  // Of states that were asked for, too.
  CHECK(f.store().merges.apply_state(frame).refusal == MergeStore::Refusal::kNone);
  CHECK(is_nothing(f.version(foreign)));
  CHECK(f.node.damaged_slot() == -1);
}

TEST_CASE("a write is refused if it has nothing for the node, or data in another rack's name") {
  StoreNode f;
  const std::string own = f.key("k", true);
  Bytes foreign;
  Bytes member;
  Bytes total;
  Bytes flush;
  foreign.delta(1, f.key("k", false)).fact(FactKind::kMember).text("m");
  member.delta(1, own).fact(FactKind::kMember).text("m");
  add_total(total.delta(1, own), make_actor(2, 1), 1);
  flush.delta(1, "").fact(FactKind::kFlush);
  CHECK(f.store().merges.apply(frame_of(foreign), 1).refusal == MergeStore::Refusal::kBroken);
  CHECK(f.store().merges.apply(frame_of(total), 1).refusal == MergeStore::Refusal::kBroken);
  for (const Bytes& bytes : {member, total, flush}) {
    CHECK(f.store().merges.apply(frame_of(bytes), 2).refusal == MergeStore::Refusal::kBroken);
  }
  CHECK(is_nothing(f.version(own)));
  // A state has the writes of all racks.
  CHECK(f.store().merges.apply_state(frame_of(member)).refusal == MergeStore::Refusal::kNone);
  CHECK(f.node("SCARD " + own) == ":1\r\n");
}

TEST_CASE("of a frame with one fact that nobody may have written nothing is taken") {
  const std::string key = StoreNode().key("k", true);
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
    StoreNode f;
    bool is_future = bad.str() == future.str();
    CHECK(f.store().merges.apply(frame_of(bad), 1).refusal ==
          (is_future ? MergeStore::Refusal::kTooEarly : MergeStore::Refusal::kBroken));
    CHECK(is_nothing(f.version(key)));
    CHECK(f.node("EXISTS " + key) == ":0\r\n");
    CHECK(f.store().merges.apply(frame_of(whole), 1).refusal == MergeStore::Refusal::kNone);
    CHECK(f.node("SCARD " + key) == ":2\r\n");
    // Frames before a broken one are whole; what follows it is not looked at.
    Bytes third;
    third.delta(1, key).fact(FactKind::kMember).text("o");
    CHECK(
        f.store().merges.apply(frame_of(third) + frame_of(unknown) + frame_of(flush), 1).refusal ==
        MergeStore::Refusal::kBroken);
    CHECK(f.node("SCARD " + key) == ":3\r\n");
    // Of states that were asked for it is passed over.
    Bytes fourth;
    fourth.delta(1, key).fact(FactKind::kMember).text("p");
    auto applied = f.store().merges.apply_state(frame_of(bad) + frame_of(fourth));
    CHECK(applied.refusal != MergeStore::Refusal::kNone);
    CHECK(applied.passed_over);
    CHECK(f.node("SCARD " + key) == ":4\r\n");
    CHECK(f.node.damaged_slot() == -1);
  }
}

TEST_CASE("a write is merged when its value has come back, even if that has filled memory") {
  StoreNode f;
  ColdValues cold(f.node.client, &f.node.replica);
  ReplicaNode other{2};
  const std::string key = f.key("k", true);
  f.node("SADD " + key + " one");
  REQUIRE(cold.chill(key));
  other("SADD " + key + " two");
  other("SADD " + key + " three");
  RingStore store = f.store();
  CHECK(store.merges.apply(other.written[0].frame, 2).refusal == MergeStore::Refusal::kNotYet);
  cold.bring_back_wanted();
  cold.set_full(true);
  CHECK(store.merges.apply(other.written[1].frame, 2).refusal == MergeStore::Refusal::kNotYet);
  CHECK(store.merges.apply(other.written[0].frame, 2).refusal == MergeStore::Refusal::kNone);
}

TEST_CASE("in a turn as many writes are merged as there is time for, and a few in any case") {
  StoreNode f;
  RingStore store = f.store();
  const std::string key = f.key("k", true);
  auto frame = [&](int i) {
    Bytes bytes;
    bytes.delta(1, key).fact(FactKind::kMember).text(std::to_string(i));
    return frame_of(bytes);
  };
  auto merged_in = [&](int64_t budget_us) {
    store.merges.begin_turn(budget_us);
    int merged = 0;
    while (merged < 100 &&
           store.merges.apply(frame(merged), 1).refusal == MergeStore::Refusal::kNone)
      ++merged;
    return merged;
  };
  const int least = merged_in(0);
  CHECK(least > 0);
  CHECK(least < 10);
  CHECK(store.merges.is_out_of_time());
  CHECK(store.merges.apply(frame(0), 1).refusal == MergeStore::Refusal::kNoTime);
  // States are not concerned: an answer has no more of them than so much.
  CHECK(store.merges.apply_state(frame(0)).refusal == MergeStore::Refusal::kNone);
  CHECK(merged_in(60'000'000) == 100);
  CHECK_FALSE(store.merges.is_out_of_time());
  CHECK(f.node("SCARD " + key) == ":100\r\n");
}

TEST_CASE("the time that a batch takes to decode is not taken from its merging") {
  constexpr std::chrono::milliseconds kBudget{200};
  StoreNode f;
  RingStore store = f.store();
  Bytes write;
  write.delta(1, f.key("k", true)).fact(FactKind::kMember).text("m");
  const std::string frame = frame_of(write);
  store.merges.begin_turn(std::chrono::microseconds(kBudget).count());
  std::this_thread::sleep_for(kBudget);
  for (int i = 0; i < 10; ++i)
    CHECK(store.merges.apply(frame, 1).refusal == MergeStore::Refusal::kNone);
}

TEST_CASE("writes that came together wait together while a long command has the slot of one") {
  StoreNode f;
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
  CHECK(store.merges.apply(frames, 1).refusal == MergeStore::Refusal::kNoTime);
  CHECK(store.taken.is_waiting());
  const SlotDigest meanwhile = store.slots.digest(slot_of(f.token(taken)), {0, UINT32_MAX}, true);
  lock.unlock();
  CHECK(f.node("EXISTS " + free) == ":0\r\n");
  CHECK(!(store.slots.digest(slot_of(f.token(taken)), {0, UINT32_MAX}, true) == meanwhile));
  CHECK(store.merges.apply(frames, 1).refusal == MergeStore::Refusal::kNone);
  CHECK(f.node("EXISTS " + free + " " + taken) == ":2\r\n");
}

TEST_CASE("totals that no counter reaches add up the same in any order, and are answered") {
  constexpr __int128 kMost = static_cast<__int128>(~static_cast<unsigned __int128>(0) >> 1);
  const std::string key = StoreNode().key("k", true);
  std::string values[2];
  for (int order = 0; order < 2; ++order) {
    StoreNode f;
    for (int i = 0; i < 3; ++i) {
      Bytes bytes;
      bytes.delta(1, key);
      int turn = order == 0 ? i : 2 - i;
      add_total(bytes, make_actor(static_cast<uint8_t>(1 + turn), 1),
                turn == 2 ? kMost : -kMost - 1);
      CHECK(f.store().merges.apply_state(frame_of(bytes)).refusal == MergeStore::Refusal::kNone);
    }
    values[order] = f.node("GET " + key);
    values[order] += f.node("INCR " + key);
    CHECK(f.node.damaged_slot() == -1);
  }
  CHECK(values[0] == values[1]);
  CHECK(values[0].starts_with("$"));
}

TEST_CASE("a frame of more actors than a counter has is refused, and nothing of it is taken") {
  const std::string key = StoreNode().key("k", true);
  for (const uint32_t more : {0, 1}) {
    StoreNode f;
    const uint32_t count = SharedCounter::kActorsMax + more;
    Bytes bytes;
    bytes.delta(2 * count, key);
    // Whoever counts twice in a transaction is one actor.
    for (uint32_t i = 0; i < 2 * count; ++i) add_total(bytes, make_actor(1, i / 2), 1);
    const auto refusal = f.store().merges.apply(frame_of(bytes), 1).refusal;
    CHECK(refusal == (more == 0 ? MergeStore::Refusal::kNone : MergeStore::Refusal::kBroken));
    CHECK(f.node("GET " + key) == (more == 0 ? "$5\r\n65536\r\n" : "$-1\r\n"));
    CHECK(is_nothing(f.version(key)) == (more != 0));
    CHECK(f.node.damaged_slot() == -1);
  }
}

}  // namespace
}  // namespace dyno::frame_merger_test
