// SPDX-License-Identifier: Apache-2.0
//
// Quorum writes on three racks whose node holds no lease: when they ask first, whom they wait for,
// and which answers count.
#include "ring/coordinator/coordinator.h"
#include "tests/support/small_ring.h"

namespace dyno::stand_in_test {
namespace {

uint64_t writes_compared(const SmallRing& ring, NodeIndex node) {
  return ring.lanes[node]->coordinator().counts().writes_compared;
}

TEST_CASE("while all is well, the origin writes without asking") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  ring.pass(2000);
  for (NodeIndex node = 0; node < 3; ++node) {
    CHECK(ring.ask(node, "a=1", Level::kDcSafeQuorum) == "0 OK");
  }
  CHECK(writes_compared(ring, origin) == 0);
}

TEST_CASE("who stands in for the origin knows what a quorum had acknowledged before it writes") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  NodeIndex stands_in = origin_of(ring, "a", origin);
  auto other = static_cast<NodeIndex>(3 - origin - stands_in);
  ring.pass(2000);
  // What only the other one has, later than this node's clock.
  Stamp later = ring.stores[stands_in]->clock() + (Stamp{300} << kStampMsShift);
  ring.stores[other]->registers["a"] = {later, "acknowledged"};
  ring.cut(origin, stands_in);
  ring.cut(origin, other);
  ring.pass(500);
  CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, stands_in) == 1);
  CHECK(ring.stores[other]->registers["a"].value == "1");
}

TEST_CASE("a rack that has missed writes of the former origin counts when it has pulled them") {
  SmallRing ring;
  const NodeIndex origin = origin_of(ring, "a");
  const NodeIndex stands_in = origin_of(ring, "a", origin);
  const auto other = static_cast<NodeIndex>(3 - origin - stands_in);
  ring.cut(origin, stands_in);
  ring.cut(origin, other);
  ring.pass(1000);
  RegisterStore& store = *ring.stores[stands_in];
  const auto miss = [&](const char* value) {
    (void)store.apply_state(RegisterStore::frame_of("b", {store.next_stamp(), value}));
  };
  const CoordinatorCounts& counts = ring.lanes[stands_in]->coordinator().counts();
  ring.more_keys = {"b"};
  SUBCASE("and need not pull again until it has missed more") {
    for (const char* value : {"missed", "also missed"}) {
      miss(value);
      for (int i = 0; i < 3; ++i) CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "0 OK");
      CHECK(ring.stores[other]->registers["b"].value == value);
    }
    CHECK(counts.bases_pulled == 2);
  }
  SUBCASE("it is asked again if it cannot, and writes share its pulls") {
    miss("missed");
    store.huge = {"b"};
    for (int i = 0; i < 10; ++i) CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "nothing");
    const uint64_t failed = counts.bases_pulled;
    store.huge.clear();
    ring.pass(60);
    CHECK(ring.answers == std::vector<std::string>(10, "0 OK"));
    CHECK(counts.bases_pulled == failed + 2);
  }
  SUBCASE("nor for a key that changes all the time, however many others are written") {
    miss("missed");
    CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "0 OK");
    ring.more_keys.clear();
    for (int i = 0; i < 40'000; ++i) ring.more_keys.push_back("{a}" + std::to_string(i));
    CHECK(ring.ask(stands_in, "a=2", Level::kDcQuorum) == "0 OK");
    ring.more_keys.clear();
    store.registers["a"] = {store.next_stamp(), "on its way"};
    CHECK(ring.ask(stands_in, "a=3", Level::kDcQuorum) == "0 OK");
    CHECK(counts.bases_pulled == 1);
  }
  SUBCASE("one that has missed nothing pulls nothing") {
    CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "0 OK");
    CHECK(counts.bases_pulled == 0);
  }
}

TEST_CASE("a node that takes writes alone counts for them, also when they ask first") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  ring.pass(2000);
  ring.stewards[one]->wish(NodeState::kWritesOnly);
  ring.cut(origin, two);
  ring.cut(one, two);
  ring.pass(1000);
  const Stamp later = ring.stores[origin]->clock() + (Stamp{300} << kStampMsShift);
  ring.stores[one]->registers["a"] = {later, "acknowledged"};
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
  CHECK(ring.stores[one]->registers["a"].value == "1");
  CHECK(ring.ask(origin, "a?", Level::kDcQuorum).starts_with("1 -CLUSTERDOWN"));
}

TEST_CASE("a write that asks first learns of what was removed, too") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  ring.skip(Leases::kHeldUs);
  Stamp later = ring.stores[origin]->clock() + (Stamp{300} << kStampMsShift);
  for (NodeIndex node = 0; node < 3; ++node) {
    if (node != origin) ring.stores[node]->registers["a"] = {later, ""};
  }
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
  CHECK(ring.lanes[origin]->coordinator().counts().states_merged >= 1);
  CHECK(ring.stores[origin]->registers["a"].stamp > later);
}

TEST_CASE("a write that asks first does not wait for a slow rack") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  for (NodeIndex slow : {one, two}) {
    ring.pass(2000);
    ring.skip(Leases::kHeldUs);
    ring.hold(slow, origin);
    CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
    ring.release();
  }
  CHECK(writes_compared(ring, origin) == 2);
}

TEST_CASE("an origin that was cut off asks until it has what was written without it") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  ring.pass(2000);
  ring.cut(origin, one);
  ring.cut(origin, two);
  ring.pass(1000);
  ring.join(origin, one);
  ring.join(origin, two);
  // As soon as it can.
  while (ring.ask(origin, "a=1", Level::kDcQuorum) != "0 OK") ring.pass(20);
  CHECK(writes_compared(ring, origin) == 1);
  // Its new leases tell nothing about what was written before.
  ring.pass(300);
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 2);
  ring.pass(3000);
  CHECK(ring.ask(origin, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 2);
}

TEST_CASE("it also asks until the other racks have that") {
  SmallRing ring;
  const NodeIndex origin = origin_of(ring, "a");
  ring.pass(2000);
  ring.hold(static_cast<NodeIndex>((origin + 1) % 3), static_cast<NodeIndex>((origin + 2) % 3));
  ring.skip(Leases::kHeldUs);
  ring.pass(3000);
  CHECK(ring.leases[origin]->is_settled(ring.now, ring.stewards[origin]->view()->received));
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
  ring.release();
  ring.pass(3000);
  CHECK(ring.ask(origin, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
}

TEST_CASE("an origin that was stopped asks before it writes") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  ring.pass(2000);
  ring.skip(Leases::kHeldUs);
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
}

TEST_CASE("who stands in waits until the origin's lease has ended, and the origin asks from then") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  NodeIndex stands_in = origin_of(ring, "a", origin);
  auto other = static_cast<NodeIndex>(3 - origin - stands_in);
  ring.pass(2000);
  // One node alone does not see the origin, and goes elsewhere.
  ring.cut(origin, other);
  ring.begin(other, "a=1", Level::kDcQuorum);
  CHECK(ring.answers.empty());
  CHECK(ring.stores[stands_in]->registers["a"].value.empty());
  CHECK(writes_compared(ring, origin) == 0);
  ring.pass(390);
  CHECK(ring.answers.empty());
  ring.pass(110);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.lanes[stands_in]->coordinator().counts().stood_in == 1);
  // The next one need not wait, and the origin asks.
  CHECK(ring.ask(other, "a=2", Level::kDcQuorum) == "0 OK");
  // The two take turns, without waiting for the end of each other's reservations.
  CHECK(ring.ask(origin, "a=3", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
  ring.join(origin, other);
  ring.pass(5000);
  CHECK(ring.ask(other, "a=4", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
  CHECK(ring.lanes[stands_in]->coordinator().counts().stood_in == 2);
}

TEST_CASE("a write that has waited for its turn counts no answer from before") {
  SmallRing ring;
  const NodeIndex runs = origin_of(ring, "a");
  const auto refuses = static_cast<NodeIndex>((runs + 1) % 3);
  const auto agrees = static_cast<NodeIndex>((runs + 2) % 3);
  const std::array tokens{token_of("a", 0)};
  const auto reserve_for_rival = [&](NodeIndex at, int64_t for_ms) {
    const Reservations::Asker rival{0, ring.topology.node(refuses).rack_number};
    REQUIRE(
        ring.leases[at]->reservations().reserve(ring.now, tokens, rival, for_ms * kMicrosPerMs));
  };
  ring.pass(2000);
  // With a key of another origin, it asks first.
  ring.more_keys = {key_of_another_origin(ring, runs)};
  ring.begin(runs, "a=1", Level::kDcQuorum);
  ring.pass(600);
  REQUIRE(ring.ask(runs, "a=1", Level::kDcQuorum) == "0 OK");

  reserve_for_rival(refuses, 200);
  ring.hold(agrees, runs);
  ring.begin(runs, "a=2", Level::kDcQuorum);
  reserve_for_rival(runs, 30);
  ring.deliver(agrees, runs);
  ring.hold(refuses, runs);
  ring.pass(40);
  ring.deliver(refuses, runs);
  CHECK(ring.stores[runs]->registers["a"].value == "1");
  ring.release();
  ring.pass(300);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
}

TEST_CASE("a write that has given up keeps no other rack from its slot") {
  SmallRing ring;
  const NodeIndex runs = origin_of(ring, "a");
  const auto rack_of = [&](int step) {
    return ring.topology.node(static_cast<NodeIndex>((runs + step) % 3)).rack_number;
  };
  const std::array tokens{token_of("a", 0)};
  Reservations& reservations = ring.leases[runs]->reservations();
  ring.pass(2000);
  REQUIRE(reservations.reserve(ring.now, tokens, {0, rack_of(1)}, 1000 * kMicrosPerMs));
  ring.more_keys = {key_of_another_origin(ring, runs)};
  ring.timeout_ms = 700;
  ring.begin(runs, "a=1", Level::kDcQuorum);
  ring.pass(710);
  REQUIRE(ring.answers.size() == 1);
  reservations.release(ring.now, slot_of(tokens[0]), rack_of(1), 0);
  CHECK(reservations.reserve(ring.now, tokens, {ring.now.unix_ms, rack_of(2)}, kMicrosPerMs));
}

TEST_CASE("a request that is withdrawn runs only if it need not wait") {
  SmallRing ring;
  const NodeIndex origin = origin_of(ring, "a");
  const NodeIndex stands_in = origin_of(ring, "a", origin);
  const auto other = static_cast<NodeIndex>(3 - origin - stands_in);
  ring.pass(2000);
  SUBCASE("on its way") {
    ring.hold(other, origin);
    ring.begin(other, "a=1", Level::kDcQuorum);
    ring.lanes[other]->withdraw(1);
    ring.release();
    CHECK(ring.answers == std::vector<std::string>{"0 OK"});
    return;
  }
  ring.cut(origin, other);
  ring.begin(other, "a=1", Level::kDcQuorum);
  SUBCASE("while it waits for a lease") {
    ring.lanes[other]->withdraw(1);
    ring.pass(600);
    CHECK(ring.answers == std::vector{"1 " + std::string(Coordinator::kWithdrawnReply)});
  }
  SUBCASE("by the end of its link") {
    ring.cut(other, stands_in);
    ring.pass(600);
  }
  for (const auto& store : ring.stores) CHECK(store->registers["a"].value.empty());
}

TEST_CASE("a write that is held up is not acknowledged if another rack has written without it") {
  SmallRing ring;
  ring.timeout_ms = 5000;
  const NodeIndex origin = origin_of(ring, "a");
  const NodeIndex rival = origin_of(ring, "a", origin);
  const auto other = static_cast<NodeIndex>(3 - origin - rival);
  ring.pass(2000);
  ring.hold(origin, rival);
  ring.hold(origin, other);
  ring.begin(origin, "a=1", Level::kDcQuorum);
  std::string expected = "0 OK";
  SUBCASE("nobody else writes") {
    ring.pass(1500);
  }
  SUBCASE("the other write knows of it") {
    ring.hold(other, origin);
    ring.deliver(origin, other);
    ring.pass(1500);
    CHECK(ring.ask(rival, "a=2", Level::kDcQuorum) == "0 OK");
  }
  SUBCASE("the other write does not") {
    ring.pass(1500);
    CHECK(ring.ask(rival, "a=2", Level::kDcQuorum) == "0 OK");
    expected = "2 -UNKNOWN write applied on 1 of 2 required replicas; outcome unknown\r\n";
    SUBCASE("both racks say so") {}
    SUBCASE("one says so, and the other is away") {
      ring.cut(origin, other);
    }
  }
  ring.answers.clear();
  ring.release();
  CHECK(ring.answers == std::vector<std::string>{expected});
  CHECK(ring.lanes[origin]->coordinator().counts().overtaken == (expected == "0 OK" ? 0 : 1));
  // The rival of an earlier time does no harm.
  ring.pass(5000);
  CHECK(ring.ask(origin, "a=3", Level::kDcQuorum) == "0 OK");
}

TEST_CASE("a write that has met a rival waits for the ack of a rack that has begun to leave") {
  SmallRing ring;
  ring.timeout_ms = 5000;
  const NodeIndex origin = origin_of(ring, "a");
  const NodeIndex rival = origin_of(ring, "a", origin);
  const auto other = static_cast<NodeIndex>(3 - origin - rival);
  ring.pass(2000);
  const auto view = std::make_shared<View>(*ring.stewards[origin]->view());
  ring.hold(origin, rival);
  ring.hold(origin, other);
  ring.begin(origin, "a=1", Level::kDcQuorum);
  ring.hold(other, origin);
  ring.deliver(origin, other);
  ring.pass(1500);
  CHECK(ring.ask(rival, "a=2", Level::kDcQuorum) == "0 OK");
  ring.answers.clear();
  // Heartbeats overtake the acks of all lanes but the first.
  view->nodes[other].state = NodeState::kLeaving;
  ring.lanes[origin]->handle_note(ring.now, ViewChanged{view});
  ring.deliver(origin, rival);
  CHECK(ring.answers.empty());
  ring.release();
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
}

TEST_CASE("nobody waits for an origin that says that it runs no writes") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  NodeIndex stands_in = origin_of(ring, "a", origin);
  ring.pass(2000);
  ring.stewards[origin]->wish(NodeState::kStandby);
  ring.pass(200);
  CHECK(ring.ask(stands_in, "a=1", Level::kDcQuorum) == "0 OK");
  // It begins as one that was away.
  ring.stewards[origin]->wish(NodeState::kNormal);
  ring.pass(300);
  CHECK(ring.ask(origin, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(writes_compared(ring, origin) == 1);
}

TEST_CASE("a node whose clock was ahead leaves writes to others until time has caught up") {
  SmallRing ring;
  // What the others take for the far future as long as this lasts.
  ring.stores[1]->latest_accepted = ring.stores[2]->latest_accepted =
      first_stamp_of(ring.now.unix_ms + 1900);
  CHECK(ring.stores[0]->observe(first_stamp_of(ring.now.unix_ms + 2000)));
  ring.pass(200);
  CHECK(ring.stewards[0]->own_state() == NodeState::kStandby);
  ring.pass(900);
  CHECK(ring.stewards[0]->own_state() == NodeState::kFenced);
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(stamp_rack(ring.stores[0]->registers["a"].stamp) != 1);
  ring.pass(600);
  CHECK(ring.stewards[0]->own_state() == NodeState::kNormal);
}

}  // namespace
}  // namespace dyno::stand_in_test
