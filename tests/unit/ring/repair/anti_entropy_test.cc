// SPDX-License-Identifier: Apache-2.0
//
// What AntiEntropy asks of a peer, and when. The simulator shows that the data become equal.
#include "ring/repair/anti_entropy.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <string_view>

#include "ring/repair/restoration.h"
#include "tests/support/changing_ring.h"
#include "tests/support/finds.h"
#include "tests/support/small_ring.h"

namespace dyno::anti_entropy_test {
namespace {

Topology two_racks(const std::string& other_dc) {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1}, {other_dc, "r2", {0}, "h", 2}}, &topology)
              .empty());
  return topology;
}

// A long command may have all its slots.
struct BusyStore : RegisterStore {
  using RegisterStore::RegisterStore;

  bool must_await(SlotIndex /*slot*/) override { return is_busy; }
  void list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                 std::span<const ListedKey> others, std::vector<KeyDigest>* keys) override {
    CHECK(!is_busy);
    RegisterStore::list_same(slot, range, is_first_page, others, keys);
  }

  bool is_busy = false;
};

struct Example {
  // With a rate, the peer is in another data center.
  explicit Example(int64_t wan_rate = 0)
      : topology(two_racks(wan_rate == 0 ? "dc" : "far")),
        options{.wan_bytes_per_second = wan_rate} {}
  Example(Topology given, NodeIndex own) : topology(std::move(given)), self(own) {}

  // The question to the peer, if there is one.
  bool asks_digests(Digests* digests) {
    std::string bytes = std::move(outbox.to_nodes[1]);
    outbox.to_nodes.clear();
    std::string_view rest = bytes;
    PeerDecoder decoder;
    PeerMessage message;
    if (decoder.next(&rest, &message) != PeerDecoder::Result::kMessage) return false;
    REQUIRE(message.kind == MessageKind::kDigests);
    // The body's views need not outlive this: numbers alone are looked at.
    REQUIRE(read_body(message.body, digests));
    return true;
  }

  Topology topology;
  NodeIndex self = 0;
  BusyStore store{1};
  Outbox outbox;
  AntiEntropyOptions options;
  AntiEntropy machine{topology, self, options, store, store, outbox};
};

// Plays the peer, whose data is in `peer`, far away: what is asked at once is answered at once.
struct FarExample : Example {
  using Example::Example;

  void exchange() {
    now.mono_us += exchange_us;
    std::string bytes = std::move(outbox.to_nodes[1]);
    outbox.to_nodes.clear();
    bytes_asked += bytes.size();
    ++exchanges;
    std::string_view rest = bytes;
    PeerMessage message;
    while (decoder.next(&rest, &message) == PeerDecoder::Result::kMessage) answer(message);
    machine.handle_timeout(now);
    answering.handle_timeout(now);
  }
  void answer(const PeerMessage& message) {
    if (message.kind == MessageKind::kRanges) {
      Ranges ranges;
      REQUIRE(read_body(message.body, &ranges));
      REQUIRE(PullResponder::may_be_asked(ranges));
      machine.handle_ranges(now, 1, message.id, answering.answer(ranges, {}));
    } else if (message.kind == MessageKind::kDigests) {
      Digests digests;
      REQUIRE(read_body(message.body, &digests));
      machine.handle_digests(now, 1, message.id, answering.answer(digests, {}));
    } else if (message.kind == MessageKind::kList) {
      ListKeys list;
      REQUIRE(read_body(message.body, &list));
      std::string bytes;
      const ListAnswer answer = answering.answer(list, &bytes);
      longest_list = std::max(longest_list, answer.keys.size());
      machine.handle_list(now, 1, message.id, answer);
    } else {
      REQUIRE(message.kind == MessageKind::kPull);
      Pull pull;
      REQUIRE(read_body(message.body, &pull));
      std::string bytes;
      PullAnswer answer;
      REQUIRE(answering.answer(now, self, pull, &answer, &bytes));
      if (bytes_per_ms != 0) now.mono_us += std::ssize(bytes) / bytes_per_ms * kMicrosPerMs;
      CHECK(machine.handle_pull(now, 1, message.id, answer) == Handled::kDone);
    }
  }
  void pull() {
    machine.link_up(now, 1);
    machine.demand(1);
    machine.handle_timeout(now);
    while (!machine.is_quiet() && exchanges < 1000) exchange();
    CHECK(machine.is_quiet());
    CHECK(machine.counts().pulls == 1);
    CHECK(store.registers.size() == peer.registers.size());
  }

  RegisterStore peer{2};
  uint64_t next_state = 1;
  PullResponder answering{options, peer, next_state};
  PeerDecoder decoder;
  Now now;
  int64_t exchange_us = 200 * kMicrosPerMs;
  int64_t bytes_per_ms = 0;  // Of states; 0: they take no time.
  size_t exchanges = 0;
  size_t bytes_asked = 0;
  size_t longest_list = 0;
};

TEST_CASE("After a pull from a damaged peer, a node claims nothing until it has asked the others") {
  FarExample example;
  example.peer.registers["key"] = {256, "value"};
  Restoration::Peer peer{.is_needed = true};
  Restoration restoration(example.topology, 0, example.store, example.store, example.machine,
                          [&](NodeIndex) { return peer; });
  const auto pass = [&] {
    for (int i = 0; i < 200 && (i == 0 || !restoration.is_quiet()); ++i) {
      restoration.advance(example.now);
      example.exchange();
    }
  };
  example.machine.damage().doubted.insert_all();
  CHECK(restoration.limit_claims(100) == 100);
  pass();
  CHECK(restoration.limit_claims(0) == 100);
  peer.state = NodeState::kNormal;
  example.machine.link_up(example.now, 1);
  pass();
  CHECK(restoration.limit_claims(100) == UINT64_MAX);
  CHECK(example.store.registers.size() == 1);
}

TEST_CASE("A key stays lost until a peer has had all of its writes" *
          Finds{PlantedFault::kRestoresAtOnce}) {
  struct OneLoss : LossStore {
    Lost lost() override { return loss; }
    Lost loss{.last = 1, .latest = 500, .slots = {}};
  } store;
  store.loss.slots.insert(7);
  FarExample example;
  example.machine.link_up(example.now, 1);
  Restoration::Peer peer{.state = NodeState::kNormal, .is_needed = true, .known = 499};
  Restoration restoration(example.topology, 0, store, example.store, example.machine,
                          [&](NodeIndex) { return peer; });
  const auto is_restored = [&] {
    for (int i = 0; i < 20; ++i) {
      restoration.advance(example.now);
      example.exchange();
    }
    return restoration.is_quiet();
  };
  CHECK_FALSE(is_restored());
  peer.known = 500;
  CHECK(is_restored());
}

TEST_CASE("Equal data cost a few exchanges of a few bytes") {
  FarExample example;
  for (int i = 0; i < 1000; ++i) {
    example.peer.registers["key" + std::to_string(i)] = {256, "value"};
  }
  example.store.registers = example.peer.registers;
  example.pull();
  CHECK(example.exchanges == kSlotCount / PullLimits::kChunkSlots / PullLimits::kRanges);
  CHECK(example.bytes_asked < 4096);
}

TEST_CASE("Many slots that differ are pulled together") {
  FarExample example;
  for (int i = 0; i < 300; ++i) {
    example.peer.registers["key" + std::to_string(i)] = {256, "value"};
  }
  example.pull();
  CHECK(example.machine.counts().keys_pulled == 300);
  CHECK(example.exchanges < 70);
}

TEST_CASE("A list that arrives while a long command has its slot is asked for again") {
  FarExample far;
  far.peer.registers["a"] = {256, "1"};
  far.machine.link_up(far.now, 1);
  far.machine.demand(1);
  while (far.longest_list == 0) {
    far.exchange();
    const std::string& asked = far.outbox.to_nodes[1];
    std::string_view rest = asked;
    PeerMessage message;
    far.store.is_busy |= PeerDecoder().next(&rest, &message) == PeerDecoder::Result::kMessage &&
                         message.kind == MessageKind::kList;
  }
  far.exchange();
  CHECK((far.store.registers.empty() && !far.machine.is_quiet()));
  far.store.is_busy = false;
  while (!far.machine.is_quiet() && far.exchanges < 1000) far.exchange();
  CHECK(far.store.registers.size() == 1);
}

TEST_CASE("Little data in many slots takes few exchanges") {
  FarExample example;
  for (int i = 0; i < 3000; ++i) {
    example.peer.registers["key" + std::to_string(i)] = {256, "value"};
  }
  example.pull();
  CHECK(example.exchanges < 70);
}

TEST_CASE("Slots with many tombstones are compared a few at a time, and none is left out") {
  FarExample example;
  example.store.tombstone_count = 100;
  for (int i = 0; i < 300; ++i) {
    example.peer.registers["key" + std::to_string(i)] = {256, "value"};
  }
  example.pull();
  CHECK(example.machine.counts().keys_pulled == 300);
}

// The peer has a string of two pieces. It changed after the first; the second is asked for.
struct LastPieceExample : FarExample {
  static constexpr size_t kBytes = size_t{3} << 19;

  LastPieceExample() {
    exchange_us = 150 * kMicrosPerMs;
    peer.registers["large"] = {256, std::string(kBytes, 'a')};
    machine.link_up(now, 1);
    machine.demand(1);
    machine.handle_timeout(now);
    while (machine.counts().bytes_pulled == 0 || outbox.to_nodes[1].empty()) exchange();
    REQUIRE(store.registers.empty());
    peer.registers["large"] = {512, std::string(kBytes, 'b')};
  }
};

TEST_CASE("A long string that changes is sent once if its pieces come quickly") {
  LastPieceExample example;
  example.exchange();
  CHECK(example.store.registers["large"].stamp == 256);
  CHECK(example.machine.counts().bytes_pulled < LastPieceExample::kBytes + 100);
}

TEST_CASE("A long string is as old as its first piece, unless the last one confirms it") {
  LastPieceExample example;
  example.exchange_us = example.options.age.answer_max_us - 100 * kMicrosPerMs;
  example.exchange();
  CHECK(example.machine.counts().late_answers == 1);
  CHECK(example.store.registers.empty());
}

TEST_CASE("A long string that comes slowly is what it was when the last piece was sent") {
  const std::string old_value(5 * (size_t{1} << 20), 'a');
  const std::string new_value(3 * (size_t{1} << 20) + 1, 'b');
  FarExample example;
  example.machine.link_up(example.now, 1);
  for (const char* name : {"{x}1", "{x}2", "{x}3", "{x}4"})
    example.peer.registers[name] = {256, "v"};
  example.peer.registers["large"] = {256, old_value};
  example.machine.demand(1);
  example.machine.handle_timeout(example.now);
  while (example.machine.counts().bytes_pulled < (size_t{1} << 20)) example.exchange();
  example.now.mono_us += example.options.age.answer_max_us / 2;
  while (!example.machine.is_quiet() && example.exchanges < 100) {
    // It changes when three pieces have come.
    if (example.machine.counts().bytes_pulled > 3 * (size_t{1} << 20)) {
      example.peer.registers["large"] = {512, new_value};
    }
    CHECK(example.store.registers["large"].value != old_value);
    example.exchange();
  }
  CHECK(example.exchanges < 30);
  CHECK(example.store.registers["large"].value == new_value);
  CHECK(example.store.registers.size() == 5);
}

TEST_CASE("A long string arrives over a slow line, in pieces that the line can carry") {
  constexpr size_t kRate = 50'000;
  FarExample example(kRate);
  example.peer.registers["large"] = {256, std::string(3'000'000, 'a')};
  example.machine.link_up(example.now, 1);
  example.machine.demand(1);
  example.machine.handle_timeout(example.now);
  while (!example.machine.is_quiet() && example.exchanges < 1000) {
    const uint64_t before = example.machine.counts().bytes_pulled;
    example.exchange();
    CHECK(example.machine.counts().bytes_pulled - before <= kRate);
  }
  CHECK(example.store.registers["large"].value.size() == 3'000'000);
  CHECK(example.now.mono_us >= 60'000 * kMicrosPerMs);
}

TEST_CASE("A long string that changes all the time needs no larger answers than its pieces") {
  constexpr size_t kRate = 500'000;
  FarExample example(kRate);
  auto& large = example.peer.registers["large"];
  std::mt19937 random(1);
  std::generate_n(std::back_inserter(large.value), 20'000'000, [&] { return 'a' + random() % 26; });
  example.machine.link_up(example.now, 1);
  example.machine.demand(1);
  example.machine.handle_timeout(example.now);
  while (example.store.registers.empty() && example.exchanges < 1000) {
    large.stamp += 256;
    large.value.insert(random() % large.value.size(), "changed");
    const uint64_t before = example.machine.counts().bytes_pulled;
    example.exchange();
    REQUIRE(example.machine.counts().bytes_pulled - before <= kRate * 11 / 10);
  }
  CHECK((example.store.registers["large"].value == large.value));
}

TEST_CASE("The many keys of one slot are listed in pages that a slow line can carry") {
  constexpr size_t kRate = 4800;
  FarExample example(kRate);
  for (int i = 0; example.peer.registers.size() < 450; ++i) {
    const std::string key = std::to_string(i);
    if (slot_of(token_of(key, 0)) == 7) example.peer.registers[key] = {256, "v"};
  }
  example.pull();
  CHECK(example.longest_list * sizeof(ListedKey) == kRate);
}

TEST_CASE("Several long strings come one after the other, beside all else") {
  FarExample example;
  for (int i = 0; i < 100; ++i) {
    example.peer.registers["key" + std::to_string(i)] = {256, "value"};
  }
  const std::string value(3 * (size_t{1} << 20), 'a');
  for (int i = 0; i < 5; ++i) example.peer.registers["large" + std::to_string(i)] = {256, value};
  example.pull();
  CHECK(example.exchanges < 150);
  for (int i = 0; i < 5; ++i) {
    CHECK(example.store.registers["large" + std::to_string(i)].value == value);
  }
  for (const auto& [key, reg] : example.peer.registers) {
    CHECK(example.store.registers[key].value == reg.value);
  }
}

TEST_CASE("Strings that are a little longer than a piece are sent once") {
  constexpr size_t kRate = 100'000;
  constexpr size_t kCount = 40;
  FarExample example(kRate);
  const std::string value(kRate * 11 / 10, 'a');
  for (size_t i = 0; i < kCount; ++i) example.peer.registers[std::to_string(i)] = {256, value};
  example.pull();
  CHECK(example.machine.counts().bytes_pulled < (kCount + 2) * value.size());
}

TEST_CASE("A pull brings the least that the peer had to give from its beginning to its end") {
  const auto supply = [](Supply first, std::optional<Supply> then) {
    FarExample example;
    example.machine.link_up(example.now, 1);
    example.machine.heard(1, first, 0);
    example.machine.demand(1);
    example.machine.handle_timeout(example.now);
    example.machine.heard(1, then, 0);
    example.machine.heard(1, Supply{true, 300, 10}, 0);
    while (!example.machine.is_quiet()) example.exchange();
    return example.machine.take_pulled().at(0).supply;
  };
  CHECK(supply({true, 100, 10}, std::nullopt) == Supply{true, 100, 10});
  CHECK(supply({true, 0, 90}, Supply{true, 200, 10}) == Supply{true, 0, 90});
  CHECK(supply({false, 100, 10}, Supply{true, 200, 10}) == Supply{false, 100, 10});
  CHECK(supply({true, 100, 10}, Supply{false, 0, 90}) == Supply{false, 0, 90});
}

TEST_CASE("A pull that is under way is not demanded once more, but for what it began too early") {
  for (Stamp since : {100, 101}) {
    FarExample example;
    example.machine.set_watermark(100);
    example.machine.link_up(example.now, 1);
    example.machine.demand_since(1, 0);
    example.machine.handle_timeout(example.now);
    example.machine.demand_since(1, since);
    while (!example.machine.is_quiet()) example.exchange();
    CHECK(example.machine.take_pulled().size() == (since > 100 ? 2 : 1));
  }
}

TEST_CASE("A key that is written all the time is not pulled again and again") {
  FarExample example;
  example.machine.link_up(example.now, 1);
  Stamp stamp = 256;
  // The last write is always on its way.
  auto run = [&](int seconds, bool writes) {
    const uint64_t before = example.machine.counts().keys_pulled;
    for (int i = 0; i < 5 * seconds; ++i) {
      if (writes) example.store.registers["hot"] = {stamp, "value"};
      if (writes) example.peer.registers["hot"] = {stamp += 256, "value"};
      example.exchange();
    }
    return example.machine.counts().keys_pulled - before;
  };
  CHECK(run(60, true) == 1);
  CHECK(example.machine.counts().slots_busy >= 3);
  SUBCASE("but at once when the writes end") {
    CHECK(run(15, false) == 1);
  }
  SUBCASE("but when a link was lost") {
    example.machine.link_down(1);
    example.machine.link_up(example.now, 1);
    CHECK(run(15 + SlotComparer::kHotUs / 1'000'000, true) == 1);
  }
  SUBCASE("but each time while the peer has writes that no stream brings") {
    for (int i = 0; i < 3; ++i) {
      example.machine.lacks_stream(1);
      CHECK(run(15 + SlotComparer::kHotUs / 1'000'000, true) == 1);
    }
  }
  SUBCASE("but from time to time") {
    CHECK(run(600, true) == 1);
  }
}

TEST_CASE("A key that is written often is not pulled if it is equal now and then") {
  FarExample example;
  example.machine.link_up(example.now, 1);
  example.exchange_us = 10 * kMicrosPerMs;
  std::mt19937 random(5);
  for (Stamp stamp = 256; example.machine.counts().pulls < 20; stamp += 256) {
    const bool is_on_its_way = random() % 5 != 0;
    example.store.registers["hot"] = {stamp, "value"};
    example.peer.registers["hot"] = {stamp + (is_on_its_way ? 256 : 0), "value"};
    example.exchange();
  }
  CHECK(example.machine.counts().keys_pulled == 0);
}

TEST_CASE("Background pulls wait while streams lag, but not for ever") {
  FarExample example;
  example.peer.registers["key"] = {256, "value"};
  example.machine.link_up(example.now, 1);
  while (example.store.registers.empty() && example.exchanges < 10'000) {
    example.machine.put_off(example.now);
    example.exchange();
  }
  CHECK(example.now.mono_us > AntiEntropy::kBusyUs);
  CHECK(!example.store.registers.empty());
}

TEST_CASE("A line that is slower than was said gets less to carry, until answers are in time") {
  constexpr int64_t kBytesPerMs = 100;
  FarExample example;
  example.peer.registers["large"] = {256, std::string(3'000'000, 'a')};
  example.machine.link_up(example.now, 1);
  example.machine.demand(1);
  example.machine.handle_timeout(example.now);
  example.bytes_per_ms = kBytesPerMs;
  while (!example.machine.is_quiet() && example.exchanges < 1000) example.exchange();
  CHECK(example.store.registers["large"].value.size() == 3'000'000);
}

// The node copies half of the peer's keys.
struct MoveExample : FarExample {
  static constexpr int64_t kRate = 32'000'000;

  static Topology copying() {
    ChangingRing ring({{0}, {0}});
    ring.join("r1");
    ring.go_to(ChangePhase::kCopy);
    return ring.topology();
  }
  MoveExample(size_t keys, size_t value_bytes) : FarExample(copying(), 2) {
    for (int i = 0; peer.registers.size() < keys; ++i) {
      const std::string key = std::to_string(i);
      if (!topology.holds(self, token_of(key, 0))) continue;
      peer.registers[key] = {256, std::string(value_bytes, 'v')};
    }
    machine.set_move_rate(kRate);
  }
  // Returns the bytes of the largest step.
  uint64_t copy(int64_t step_us) {
    exchange_us = step_us;
    machine.link_up(now, 1);
    machine.heard(1, Supply{}, 0);
    machine.demand(1);
    machine.handle_timeout(now);
    uint64_t largest = 0;
    while (!machine.is_quiet() && exchanges < 100'000) {
      const uint64_t before = machine.counts().bytes_pulled;
      exchange();
      largest = std::max(largest, machine.counts().bytes_pulled - before);
    }
    CHECK(store.registers.size() == peer.registers.size());
    return largest;
  }
  [[nodiscard]] int64_t rate() const {
    return static_cast<int64_t>(machine.counts().bytes_pulled) * 1'000'000 / now.mono_us;
  }
};

TEST_CASE("A move keeps to its rate, in steps of a millisecond") {
  MoveExample example(1500, 4000);
  CHECK(example.copy(/*step_us=*/100) <= MoveExample::kRate / 1000);
  CHECK(example.rate() > MoveExample::kRate * 9 / 10);
  CHECK(example.rate() < MoveExample::kRate * 11 / 10);
}

TEST_CASE("A move from a peer that is slow to answer takes larger steps") {
  MoveExample example(1500, 30'000);
  CHECK(example.copy(/*step_us=*/5 * kMicrosPerMs) > MoveExample::kRate / 200);
  CHECK(example.rate() > MoveExample::kRate * 7 / 10);
}

TEST_CASE("A move sends long strings once, in pieces of a few milliseconds") {
  constexpr size_t kBytes = 1'000'000;
  MoveExample example(8, kBytes);
  CHECK(example.copy(/*step_us=*/100) <= MoveExample::kRate / 200);
  CHECK(example.machine.counts().bytes_pulled < 9 * kBytes);
}

TEST_CASE(
    "What a stream skipped is compared with its tombstones, also when the first try is late") {
  Example example;
  example.machine.link_up({}, 1);
  SlotsDirty dirty{1, 1, 0, 1, {}};
  dirty.slots.insert(5);
  example.machine.demand_dirty(dirty);
  example.machine.handle_timeout({});
  Digests digests;
  REQUIRE(example.asks_digests(&digests));
  CHECK(!digests.live_only);
  // No answer comes. A pull in passing is due, and must not take the demand over.
  Now late{example.options.age.answer_max_us + 1, 0};
  example.machine.handle_timeout(late);
  CHECK(!example.asks_digests(&digests));
  late.mono_us = example.machine.next_timeout();
  example.machine.handle_timeout(late);
  REQUIRE(example.asks_digests(&digests));
  CHECK(!digests.live_only);
  CHECK(digests.slots.size() == 1);
}

}  // namespace
}  // namespace dyno::anti_entropy_test
