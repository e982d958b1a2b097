// SPDX-License-Identifier: Apache-2.0
//
// Inline counters: reading one gives the record and the counter that it was made of, and others
// are declined.
#include "engine/replica/record/inline_counter.h"

#include <doctest/doctest.h>

#include <array>
#include <random>
#include <set>
#include <string>
#include <tuple>

#include "tests/support/replica_node.h"

namespace dyno::inline_counter_test {
namespace {

constexpr int64_t kNowMs = kStampEpochMs + 90'000'000'000;
constexpr int64_t kNoteLimit = int64_t{1} << (KeyMap::kNoteBits - 1);

// As one INCR of a new key leaves it, until something is changed.
struct Counted {
  Counted() {
    record.is_live = true;
    record.latest = record.deadline_stamp = total.stamp;
  }

  // Whether it is told. If so, reading must give the same.
  bool is_told(ActorNumbers& actors) {
    SharedCounter counter(Type::kString);
    (void)counter.set_base(base);
    (void)counter.add_total(total);
    record.type_stamp = total.stamp;
    const InlineRecord row = InlineCounter::of(record, counter, actors);
    if (row.word == 0) return false;
    REQUIRE(row.is_counter());
    REQUIRE(row.is_timed() == (record.deadline_ms >= 0));
    for (uint64_t note : row.notes) REQUIRE(note < uint64_t{1} << KeyMap::kNoteBits);
    KeyRecord read;
    SharedCounter read_counter(Type::kString);
    InlineCounter::read(row, actors, &read, &read_counter);
    auto numbers = [](const KeyRecord& of) {
      return std::tuple(of.is_live, of.latest, of.type_stamp, of.base, of.clear, of.deadline_stamp);
    };
    REQUIRE(numbers(read) == numbers(record));
    REQUIRE(read_counter.base() == counter.base());
    REQUIRE(read_counter.totals() == counter.totals());
    return true;
  }

  KeyRecord record;
  SharedCounter::Base base;
  Total total{make_actor(3, 77), make_stamp(kNowMs, 5, 3), make_stamp(kNowMs, 5, 3), {1}};
};

TEST_CASE("a counter is told if its stamps have three values, the clear being the first") {
  std::mt19937_64 random(1);
  ActorNumbers actors;
  int told = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::array<Stamp, 4> stamps;
    for (Stamp& stamp : stamps) {
      const auto ms = static_cast<int64_t>(random() >> (24 + random() % 40));
      stamp = make_stamp(kNowMs + ms, random() % 16384, static_cast<uint8_t>(1 + random() % 255));
    }
    auto any = [&](bool may_lack) {
      return may_lack && random() % 3 == 0 ? 0 : stamps[random() % 4];
    };
    auto number = [&] { return static_cast<int64_t>(random()) >> (7 + random() % 57); };
    Counted key;
    KeyRecord& record = key.record;
    key.total = {make_actor(2, random() % 50), any(false), any(false), {number()}};
    record.clear = any(true);
    record.deadline_stamp = any(true);
    record.deadline_ms = random() % 2 == 0 ? -1 : kNowMs;
    if (random() % 2 == 0) key.base = {record.clear, true, std::to_string(number())};
    if (random() % 8 == 0) key.base = {record.clear};
    std::set used{key.total.stamp, key.total.generation, record.clear, record.deadline_stamp};
    used.erase(0);
    record.latest = *used.rbegin();
    const bool fits = used.size() <= 3 && record.clear <= *used.begin();
    REQUIRE(key.is_told(actors) == fits);
    told += fits ? 1 : 0;
  }
  CHECK(told > 10'000);
}

TEST_CASE("a counter that has more to tell is declined") {
  ActorNumbers actors;
  auto is_told = [&](auto change) {
    Counted key;
    change(key);
    return key.is_told(actors);
  };
  CHECK(is_told([](Counted& of) { of.total.sum.whole = kNoteLimit - 1; }));
  CHECK(is_told([](Counted& of) { of.total.sum.whole = -kNoteLimit; }));
  CHECK_FALSE(is_told([](Counted& of) { of.total.sum.whole = kNoteLimit; }));
  CHECK_FALSE(is_told([](Counted& of) { of.total.sum.part = 0.5; }));
  CHECK_FALSE(is_told([](Counted& of) { of.total.sum.part = -0.0; }));
  CHECK_FALSE(is_told([](Counted& of) { of.record.lapsed = true; }));
  CHECK_FALSE(is_told([](Counted& of) { of.base = {of.total.stamp, true, "1"}; }));
  for (const char* text : {"", "01", "-0", "1.5", "9223372036854775807"}) {
    CHECK_FALSE(is_told([&](Counted& of) {
      of.record.clear = of.total.stamp;
      of.base = {of.total.stamp, true, text};
    }));
  }
}

TEST_CASE("when all numbers are taken, the actors that have one keep it") {
  ActorNumbers actors;
  Counted key;
  for (int round = 0; round < 2; ++round) {
    for (uint32_t i = 0; i <= ActorNumbers::kActorsMax; ++i) {
      key.total.actor = make_actor(1, i);
      REQUIRE(key.is_told(actors) == (i < ActorNumbers::kActorsMax));
    }
  }
}

TEST_CASE("a counter gets a record for its second actor, and keeps total and deadline") {
  std::array nodes{ReplicaNode(1), ReplicaNode(2)};
  auto run = [&](size_t at, const char* command) {
    for (ReplicaNode& node : nodes) ++node.client.now_ms;
    nodes[at](command);
    nodes[1 - at].receive(nodes[at].written.back().frame);
  };
  for (const char* command : {"INCRBY k 40", "EXPIRE k 100", "INCR k"}) run(0, command);
  for (ReplicaNode& node : nodes) CHECK(node.replica.counts().records == 0);
  run(1, "INCR k");
  for (ReplicaNode& node : nodes) {
    CHECK(node.replica.counts().records == 1);
    CHECK(node("GET k") == "$2\r\n42\r\n");
    FrameWriter state;
    node.read_key(0, "k", &state);
    ReplicaNode fresh(3);
    fresh.receive(state.finish());
    CHECK(fresh("PEXPIRETIME k") == node("PEXPIRETIME k"));
  }
}

TEST_CASE("increments that a flush has not seen survive it") {
  ReplicaNode counting(1);
  ReplicaNode flushing(2);
  counting("INCRBY k 5");
  flushing.receive(counting.written.back().frame);
  counting("INCRBY k 2");
  flushing.client.now_ms += 10;
  flushing("FLUSHALL");
  flushing.receive(counting.written.back().frame);
  for (const ReplicaNode::Written& written : flushing.written) counting.receive(written.frame);
  for (ReplicaNode* node : {&counting, &flushing}) {
    CHECK((*node)("GET k") == "$1\r\n2\r\n");
    CHECK(node->replica.counts().records == 1);
    CHECK(node->damaged_slot() == -1);
  }
}

}  // namespace
}  // namespace dyno::inline_counter_test
