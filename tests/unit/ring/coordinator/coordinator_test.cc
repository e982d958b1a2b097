// SPDX-License-Identifier: Apache-2.0
//
// Requests at every level on three racks: where they run, what they wait for, and how they are
// answered when that does not arrive.
#include "ring/coordinator/coordinator.h"

#include "tests/support/small_ring.h"

namespace dyno::coordinator_test {
namespace {

TEST_CASE("at DC_ONE a request runs here") {
  SmallRing ring;
  std::vector<Token> tokens = {token_of("a", 0)};
  for (const auto& lane : ring.lanes) {
    CHECK(lane->plan(tokens, true, false, Level::kDcOne).kind == Plan::Kind::kLocal);
    CHECK(lane->plan({}, true, false, Level::kDcQuorum).kind == Plan::Kind::kLocal);
  }
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(ring.stores[2]->registers["a"].value == "1");
}

TEST_CASE("a quorum write runs at the origin of its slot, and waits for one other rack") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto near = static_cast<NodeIndex>((origin + 1) % 3);
  auto far = static_cast<NodeIndex>((origin + 2) % 3);
  ring.hold(origin, near);
  ring.hold(origin, far);
  ring.begin(origin, "a=1", Level::kDcQuorum);
  CHECK(ring.answers.empty());
  ring.release();
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.ask(near, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(stamp_rack(ring.stores[far]->registers["a"].stamp) == origin + 1);
}

TEST_CASE("a write that arrives late has only the rest of its time to begin") {
  SmallRing ring;
  ring.timeout_ms = 2000;
  const NodeIndex origin = origin_of(ring, "a");
  const auto near = static_cast<NodeIndex>((origin + 1) % 3);
  ring.hold(near, origin);
  ring.begin(near, "a=1", Level::kDcQuorum);
  // The origin stands still. Then it has no lease, and has to ask the others.
  ring.skip(1900 * kMicrosPerMs);
  for (NodeIndex node = 0; node < 3; ++node) ring.hold(origin, node);
  ring.deliver(near, origin);
  ring.pass(200);
  REQUIRE(ring.answers.size() == 1);
  ring.release();
  ring.pass(200);
  CHECK(ring.stores[origin]->registers["a"].value.empty());
}

TEST_CASE("large writes take turns, and one whose turn does not come is not applied") {
  LaneOptions options;
  options.coordinator.writes = {.large_bytes = 8, .bytes_min = 1, .bytes_max = 1};
  for (const int hops : {0, 1}) {
    SmallRing ring(options);
    ring.are_withdrawable = false;
    const NodeIndex origin = origin_of(ring, "a");
    const auto asked = static_cast<NodeIndex>((origin + hops) % 3);
    const auto write = [&](std::initializer_list<const char*> commands) {
      for (NodeIndex node = 0; node < 3; ++node) ring.hold(origin, node);
      for (const char* command : commands) ring.begin(asked, command, Level::kDcQuorum);
    };
    const auto value = [&] { return ring.stores[origin]->registers["a"].value; };
    write({"a=the first", "a=the second", "a=the third"});
    CHECK(value() == "the first");
    ring.release();
    ring.pass(50);
    CHECK(ring.answers == std::vector<std::string>(3, "0 OK"));
    CHECK(value() == "the third");

    write({"a=in time", "a=too late", "a=1"});
    CHECK(value() == "1");
    ring.pass(510);
    CHECK(std::ranges::count_if(ring.answers, [](const std::string& answer) {
            return answer.find("TRYAGAIN too many large writes") != std::string::npos;
          }) == 1);
    ring.release();
    ring.pass(100);
    CHECK(value() == "1");
  }
}

TEST_CASE("a write that has used up half of its time lets a newer one go first") {
  LaneOptions options;
  options.coordinator.writes = {.large_bytes = 1, .bytes_min = 1, .bytes_max = 1};
  SmallRing ring(options);
  ring.are_withdrawable = false;
  const NodeIndex origin = origin_of(ring, "a");
  for (NodeIndex node = 0; node < 3; ++node) ring.hold(origin, node);
  ring.begin(origin, "a=first", Level::kDcQuorum);
  ring.begin(origin, "a=old", Level::kDcQuorum);
  ring.pass(260);
  ring.begin(origin, "a=new", Level::kDcQuorum);
  ring.release();
  ring.pass(50);
  CHECK(ring.answers == std::vector<std::string>(3, "0 OK"));
  CHECK(ring.stores[origin]->registers["a"].value == "old");
}

TEST_CASE("without acknowledgements the outcome of a write is not known") {
  for (Level level : {Level::kDcQuorum, Level::kDcSafeQuorum}) {
    SmallRing ring;
    NodeIndex origin = origin_of(ring, "a");
    for (NodeIndex node = 0; node < 3; ++node) {
      if (node != origin) ring.hold(origin, node);
    }
    ring.begin(origin, "a=1", level);
    ring.pass(490);
    CHECK(ring.answers.empty());
    ring.pass(20);
    REQUIRE(ring.answers.size() == 1);
    CHECK(ring.answers[0] ==
          (level == Level::kDcQuorum
               ? "2 -UNKNOWN write applied on 1 of 2 required replicas; outcome unknown\r\n"
               : "2 -ERR Dynomite: Failed to achieve Quorum\r\n"));
  }
}

TEST_CASE("a write that changes nothing is answered when a majority holds what it found") {
  SmallRing ring;
  const NodeIndex origin = origin_of(ring, "a");
  ring.stores[origin]->registers["a"] = {ring.stores[origin]->next_stamp(), "only here"};
  ring.stores[origin]->unchanged = {"a"};
  SUBCASE("the others are reached") {
    CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "nothing");
    ring.pass(200);
    CHECK(ring.stores[(origin + 1) % 3]->registers["a"].value.empty());
    ring.pass(150);
    CHECK(ring.answers == std::vector<std::string>{"0 same"});
    CHECK(ring.stores[(origin + 1) % 3]->registers["a"].value == "only here");
  }
  SUBCASE("one gets a later write meanwhile, and no state travels") {
    CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "nothing");
    ring.stores[(origin + 2) % 3]->registers["a"] = {ring.stores[origin]->next_stamp(), "later"};
    ring.pass(10);
    CHECK(ring.answers == std::vector<std::string>{"0 same"});
    CHECK(ring.stores[origin]->registers["a"].value == "only here");
  }
  SUBCASE("on disk, where writes wait for that") {
    for (ModelLogDisk& log : ring.logs) log.appended = 1;
    for (const bool is_origin_first : {true, false}) {
      for (NodeIndex node = 0; node < 3; ++node) {
        ring.stores[node]->registers["a"] = {UINT64_MAX, "in memory"};
        ring.logs[node].synced = (node == origin) == is_origin_first ? 1 : 0;
      }
      CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "nothing");
      for (ModelLogDisk& log : ring.logs) log.synced = 1;
      ring.settle();
      CHECK(ring.answers == std::vector<std::string>{"0 same"});
    }
  }
  SUBCASE("not by an answer from before it ran, which has waited for no disk") {
    // Only one of the two is asked to confirm.
    NodeIndex late = kNoNode;
    SUBCASE("of one") {
      late = static_cast<NodeIndex>((origin + 1) % 3);
    }
    SUBCASE("of the other") {
      late = static_cast<NodeIndex>((origin + 2) % 3);
    }
    // With a key of another origin, it compares first.
    ring.more_keys = {key_of_another_origin(ring, origin)};
    ring.timeout_ms = 2000;
    for (NodeIndex node = 0; node < 3; ++node) {
      ring.stores[node]->registers["a"] = {UINT64_MAX, "in memory"};
      ring.stores[node]->registers[ring.more_keys[0]] = {UINT64_MAX, "in memory"};
      ring.logs[node].appended = node == origin ? 0 : 1;
    }
    ring.begin(origin, "a=1", Level::kDcQuorum);
    ring.pass(300);
    ring.hold(late, origin);
    ring.pass(250);
    REQUIRE(ring.lanes[origin]->coordinator().counts().confirmed == 1);
    ring.release();
    CHECK(ring.answers.empty());
    for (ModelLogDisk& log : ring.logs) log.synced = 1;
    ring.pass(500);
    CHECK(ring.answers == std::vector<std::string>{"0 same"});
  }
  SUBCASE("they are not") {
    for (NodeIndex node = 0; node < 3; ++node) ring.hold(origin, node);
    CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "nothing");
    ring.pass(510);
    REQUIRE(ring.answers.size() == 1);
    CHECK(ring.answers[0].starts_with("2 -UNKNOWN"));
  }
  SUBCASE("they are known to have it") {
    ring.pass(1000);
    CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 same");
    CHECK(ring.lanes[origin]->coordinator().counts().confirmed == 0);
  }
}

TEST_CASE("a rack that cannot merge a write counts when it has pulled the key") {
  SmallRing ring;
  const NodeIndex origin = origin_of(ring, "a");
  const auto near = static_cast<NodeIndex>((origin + 1) % 3);
  ring.stores[near]->patched = {"a"};
  for (NodeIndex node = 0; node < 3; ++node) ring.hold(origin, node);
  SUBCASE("the frame is merged at once") {}
  SUBCASE("the rest of the frame waits for the disk") {
    ring.stores[near]->waits_after_patch = true;
  }
  ring.begin(origin, "a=1", Level::kDcQuorum);
  ring.deliver(origin, near);
  ring.bring_back(near);
  CHECK(ring.answers.empty());
  ring.release();
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.stores[near]->registers["a"].value == "1");
}

TEST_CASE("nor does it count for the next write of that key before") {
  SmallRing ring;
  ring.pass(2000);
  const NodeIndex origin = origin_of(ring, "a");
  const auto near = static_cast<NodeIndex>((origin + 1) % 3);
  ring.stores[near]->patched = ring.stores[origin]->huge = {"a"};
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  ring.stores[near]->patched.clear();
  int64_t until_next_pull_ms = 0;
  SUBCASE("at once") {}
  SUBCASE("after many pulls have failed") {
    ring.stores[near]->refused_states = {"a"};  // Repair would bring it.
    ring.pass(20'000);
    ring.stores[near]->refused_states.clear();
    until_next_pull_ms = 7000;
  }
  ring.hold(origin, static_cast<NodeIndex>((origin + 2) % 3));
  CHECK(ring.ask(origin, "a=2", Level::kDcQuorum) == "nothing");
  ring.stores[origin]->huge.clear();
  ring.pass(300);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  ring.pass(until_next_pull_ms);
  CHECK_FALSE(ring.boards[near]->lacks_any(origin));
}

TEST_CASE("a node that is being filled is not told to pull what a write has built on") {
  SmallRing ring;
  ring.pass(2000);
  const NodeIndex origin = origin_of(ring, "a");
  auto view = std::make_shared<View>(*ring.stewards[origin]->view());
  view->nodes[(origin + 1) % 3].state = NodeState::kLoading;
  ring.lanes[origin]->handle_note(ring.now, ViewChanged{view});
  for (const auto& store : ring.stores) store->patched = {"a"};
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum) == "0 OK");
  CHECK(ring.lanes[origin]->coordinator().counts().bases_pulled == 1);
}

TEST_CASE("a key that could not be merged comes from another rack when its writer has gone") {
  SmallRing ring;
  ring.stores[1]->patched = ring.stores[0]->huge = {"a"};
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(ring.lanes[1]->coordinator().owes_nothing());
  ring.cut(0, 1);
  ring.cut(0, 2);
  for (int i = 0; i < 1000 && ring.boards[1]->lacks_any(2); ++i) ring.pass(10);
  CHECK_FALSE(ring.boards[1]->lacks_any(2));
  CHECK(ring.stores[1]->registers["a"].value == "1");
  CHECK(ring.boards[1]->lacks_any(0));
}

TEST_CASE("whether a quorum is there is looked at before anything runs") {
  SmallRing ring;
  ring.cut(0, 1);
  ring.cut(0, 2);
  CHECK(ring.ask(0, "a=1", Level::kDcQuorum) ==
        "1 -NOREPLICAS Not enough good replicas to write.\r\n");
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) ==
        "1 -CLUSTERDOWN quorum unavailable, 1 of 2 answered\r\n");
  CHECK(ring.stores[0]->registers.empty());
  ring.pass(500);
  CHECK(ring.ask(1, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(ring.ask(1, "a?", Level::kDcSafeQuorum) == "0 2");
}

TEST_CASE("a quorum read shows what another rack knows") {
  SmallRing ring;
  // Written where no stream has a part in it.
  for (NodeIndex node = 1; node < 3; ++node) ring.stores[node]->registers["a"] = {512, "new"};
  CHECK(ring.ask(0, "a?", Level::kDcOne) == "0 ");
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 new");
  CHECK(ring.lanes[0]->coordinator().counts().states_merged == 1);
}

TEST_CASE("a quorum read asks a fenced node only if it has to") {
  SmallRing ring;
  ring.stewards[1]->refuse_writes(true);
  ring.pass(300);
  REQUIRE(ring.stewards[1]->own_state() == NodeState::kFenced);
  SUBCASE("its answers hang") {
    ring.hold(1, 0);
  }
  SUBCASE("the other is away") {
    ring.cut(0, 2);
    ring.pass(1000);
  }
  for (int i = 0; i < 10; ++i) {
    CHECK(ring.ask(0, "k" + std::to_string(i) + "?", Level::kDcQuorum).starts_with("0 "));
  }
}

TEST_CASE("however long the timeout is, a quorum read asks another rack while its answer counts") {
  SmallRing ring;
  ring.timeout_ms = 60'000;
  ring.hold(static_cast<NodeIndex>(1 + slot_of(token_of("a", 0)) % 2), 0);
  ring.begin(0, "a?", Level::kDcQuorum);
  REQUIRE(ring.answers.empty());
  ring.pass(3000);
  CHECK(ring.answers == std::vector<std::string>{"0 "});
}

TEST_CASE("a rack whose key is too large to send fails a quorum read at once") {
  SmallRing ring;
  for (NodeIndex node = 1; node < 3; ++node) {
    ring.stores[node]->registers["a"] = {ring.stores[node]->next_stamp(), "huge"};
    ring.stores[node]->huge = {"a"};
  }
  CHECK(ring.ask(0, "a?", Level::kDcQuorum).starts_with("1 -CLUSTERDOWN"));
  CHECK(ring.lanes[1]->coordinator().counts().declined == 1);
  ring.stores[2]->huge.clear();
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 huge");
}

TEST_CASE("an answer to the first question of a read is none to its second") {
  SmallRing ring;
  for (const auto& store : ring.stores) store->registers["a"] = {512, "old"};
  auto first = static_cast<NodeIndex>(1 + slot_of(token_of("a", 0)) % 2);
  auto second = static_cast<NodeIndex>(3 - first);
  ring.hold(first, 0);
  ring.hold(second, 0);
  ring.begin(0, "a?", Level::kDcQuorum);
  ring.pass(200);
  // Both were asked, and have answered. What has come meanwhile makes the read ask again.
  ring.stores[0]->registers["a"] = {1024, "new"};
  ring.stores[first]->registers["a"] = {2048, "newest"};
  ring.deliver(second, 0);
  CHECK(ring.lanes[0]->coordinator().counts().asked_whole == 1);
  CHECK(ring.answers.empty());
  ring.deliver(first, 0);
  CHECK(ring.answers == std::vector<std::string>{"0 newest"});
}

TEST_CASE("a link that breaks before a read asks again leaves no question open") {
  LaneOptions options;
  options.coordinator.slow_state_bytes = 1;
  SmallRing ring(options);
  const auto first = static_cast<NodeIndex>(1 + slot_of(token_of("a", 0)) % 2);
  const auto second = static_cast<NodeIndex>(3 - first);
  ring.stores[first]->registers["a"] = {512, "value"};
  ring.stores[0]->needed_whole = {"a"};
  ring.hold(second, 0);
  ring.begin(0, "a?", Level::kDcQuorum);
  ring.cut(0, first);
  ring.pass(30);
  REQUIRE(ring.lanes[0]->coordinator().counts().asked_again == 1);
  ring.stores[0]->needed_whole.clear();
  ring.release();
  ring.join(0, first);
  ring.pass(1000);
  ring.cut(0, second);
  // Each answer would seem to be that to the question before it, and so to be slow.
  for (Stamp stamp = 1024; stamp < 4096; stamp += 256) {
    ring.pass(200);
    ring.stores[first]->registers["a"] = {stamp, "value"};
    CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 value");
  }
}

TEST_CASE("a value that changes faster than it is pulled is pulled now and then") {
  SmallRing ring;
  const Coordinator& coordinator = ring.lanes[1]->coordinator();
  ring.stores[1]->patched = {"a", "b"};
  ring.hold(1, 0);
  for (int i = 1; i <= 9; ++i) ring.begin(0, "a=" + std::to_string(i), Level::kDcOne);
  ring.begin(0, "b=1", Level::kDcOne);
  CHECK(coordinator.unanswered() == 2);
  ring.pass(100);
  ring.release();
  CHECK(ring.stores[1]->registers["a"].value == "9");
  CHECK(ring.stores[1]->registers["b"].value == "1");
  // The next time it waits for several times as long as that took.
  ring.begin(0, "a=10", Level::kDcOne);
  ring.pass(300);
  CHECK(ring.stores[1]->registers["a"].value == "9");
  ring.pass(200);
  CHECK(ring.stores[1]->registers["a"].value == "10");
  ring.pass(500);
  CHECK(coordinator.unanswered() == 0);
}

TEST_CASE("a safe read is answered when a majority holds what it shows") {
  SmallRing ring;
  ring.stores[0]->registers["a"] = {512, "new"};
  ring.hold(1, 0);
  ring.hold(2, 0);
  ring.begin(0, "a?", Level::kDcSafeQuorum);
  CHECK(ring.answers.empty());
  ring.release();
  REQUIRE(ring.answers == std::vector<std::string>{"0 new"});
  CHECK((ring.stores[1]->registers["a"].value == "new" ||
         ring.stores[2]->registers["a"].value == "new"));
}

TEST_CASE("at DC_QUORUM the rack that was behind is told afterwards") {
  SmallRing ring;
  ring.stores[0]->registers["a"] = {512, "new"};
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 new");
  ring.settle();
  CHECK(ring.lanes[0]->coordinator().counts().racks_behind == 1);
  CHECK((ring.stores[1]->registers["a"].value == "new" ||
         ring.stores[2]->registers["a"].value == "new"));
}

TEST_CASE("at DC_QUORUM no rack pulls what the streams are about to bring") {
  SmallRing ring;
  ring.stores[0]->registers["a"] = {512, "new"};
  ring.stores[0]->written_lately = "a";
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 new");
  ring.settle();
  CHECK(ring.lanes[0]->coordinator().counts().racks_behind == 0);
  // At a safe level the answer waits for it.
  CHECK(ring.ask(0, "a?", Level::kDcSafeQuorum) == "0 new");
  CHECK(ring.lanes[0]->coordinator().counts().racks_behind > 0);
}

TEST_CASE("a safe write that meets a later one is stamped anew") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  for (NodeIndex node = 0; node < 3; ++node) {
    if (node != origin) ring.stores[node]->registers["a"] = {Stamp{1} << 60, "later"};
  }
  CHECK(ring.ask(origin, "a=1", Level::kDcSafeQuorum) == "0 OK");
  CHECK(ring.lanes[origin]->coordinator().counts().restamped == 1);
  for (const auto& store : ring.stores) CHECK(store->registers["a"].value == "1");
}

TEST_CASE("when the origin is cut off, writes go on at another") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  ring.cut(origin, one);
  ring.cut(origin, two);
  ring.begin(one, "a=1", Level::kDcSafeQuorum);
  CHECK(ring.answers.empty());
  ring.pass(500);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.ask(two, "a?", Level::kDcSafeQuorum) == "0 1");
}

TEST_CASE("another stands in for an origin that answers, but reaches no quorum") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  auto view = std::make_shared<View>(*ring.stewards[origin]->view());
  view->nodes[one].state = view->nodes[two].state = NodeState::kDown;
  ring.lanes[origin]->handle_note(ring.now, ViewChanged{view});
  CHECK(ring.ask(origin, "a=1", Level::kDcQuorum).starts_with("1 -NOREPLICAS"));
  ring.answers.clear();
  ring.begin(one, "a=2", Level::kDcQuorum);
  ring.pass(600);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
  CHECK(ring.stores[two]->registers["a"].value == "2");
}

TEST_CASE("another stands in for an origin that says that it runs nothing") {
  SmallRing ring;
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto view = std::make_shared<View>(*ring.stewards[origin]->view());
  view->nodes[origin].state = NodeState::kLeaving;
  ring.lanes[origin]->handle_note(ring.now, ViewChanged{view});
  ring.pass(500);
  ring.lanes[origin]->handle_note(ring.now, ViewChanged{view});
  ring.begin(one, "a=1", Level::kDcQuorum);
  ring.pass(500);
  CHECK(ring.answers == std::vector<std::string>{"0 OK"});
}

TEST_CASE("nobody stands in for an origin that refuses a write, but goes on writing") {
  LaneOptions options;
  options.coordinator.request_bytes_max = 100;
  SmallRing ring(options);
  NodeIndex origin = origin_of(ring, "a");
  auto one = static_cast<NodeIndex>((origin + 1) % 3);
  auto two = static_cast<NodeIndex>((origin + 2) % 3);
  ring.hold(origin, one);
  ring.hold(origin, two);
  ring.begin(origin, "a=" + std::string(200, 'v'), Level::kDcQuorum);
  ring.begin(one, "a=1", Level::kDcQuorum);
  ring.release();
  CHECK(std::ranges::count(ring.answers,
                           "1 -TRYAGAIN too many requests wait for other nodes\r\n") == 1);
  CHECK(ring.lanes[one]->coordinator().counts().stood_in == 0);
  CHECK(ring.lanes[one]->coordinator().counts().failed_over == 0);
}

TEST_CASE("a request that would not fit a message is refused") {
  SmallRing ring;
  const NodeIndex other = (origin_of(ring, "a") + 1) % 3;
  Request request{.id = 1, .write = true, .level = Level::kDcQuorum, .deadline_us = kNever};
  request.keys.assign(2, {0, std::string(kBodyBytesMax / 4, 'a'), token_of("a", 0)});
  request.command.resize(kBodyBytesMax / 2);
  ring.lanes[other]->begin(ring.now, std::move(request));
  const Outbox& box = ring.lanes[other]->drain();
  REQUIRE(box.answers.size() == 1);
  CHECK(box.answers[0].outcome == Outcome::kNotApplied);
}

TEST_CASE("a write that was sent and lost is tried elsewhere only when that is harmless") {
  for (bool repeatable : {false, true}) {
    SmallRing ring;
    NodeIndex origin = origin_of(ring, "a");
    auto near = static_cast<NodeIndex>((origin + 1) % 3);
    ring.hold(near, origin);
    ring.begin(near, "a=1", Level::kDcQuorum, repeatable);
    CHECK(ring.answers.empty());
    ring.cut(near, origin);
    ring.pass(500);
    REQUIRE(ring.answers.size() == 1);
    CHECK(ring.answers[0] ==
          (repeatable ? "0 OK"
                      : "2 -UNKNOWN write applied on 0 or more replicas; outcome unknown\r\n"));
  }
}

TEST_CASE("a request that is meant for one node runs there or nowhere") {
  SmallRing ring;
  for (NodeIndex node = 0; node < 3; ++node) {
    ring.begin(0, "a=1", Level::kDcOne, false, node);
    CHECK(ring.answers == std::vector<std::string>{"0 OK"});
    CHECK(stamp_rack(ring.stores[1]->registers["a"].stamp) == node + 1);
  }
  ring.hold(0, 2);
  ring.begin(0, "a?", Level::kDcOne, true, 2);
  ring.pass(490);
  CHECK(ring.answers.empty());
  ring.cut(0, 2);
  ring.pass(1);
  REQUIRE(ring.answers.size() == 1);
  CHECK(ring.answers[0].starts_with("1 -CLUSTERDOWN"));
}

TEST_CASE("nobody waits for ever for a node that has stopped") {
  SmallRing ring;
  ring.hold(1, 0);
  Request request;
  request.id = 1;
  request.only_node = 1;
  request.deadline_us = kNever;
  request.keys.push_back({0, "a", token_of("a", 0)});
  request.command = "a?";
  ring.lanes[0]->begin(ring.now, std::move(request));
  ring.pass(1000);
  CHECK(ring.answers.empty());
  ring.pass(1000);
  REQUIRE(ring.answers.size() == 1);
  CHECK(ring.answers.front().starts_with("1 -CLUSTERDOWN"));
}

TEST_CASE("a request is forwarded once") {
  SmallRing ring;
  Forward forward;
  forward.hops = 2;
  forward.timeout_ms = 100;
  forward.keys.push_back({0, "a"});
  forward.command = "a?";
  std::string bytes;
  write_message(MessageKind::kForward, 7, forward, &bytes);
  CHECK(ring.lanes[0]->accepted(ring.now, 110, bytes) == bytes.size());
  Outbox& box = ring.lanes[0]->drain();
  CHECK(box.runs.empty());
  CHECK(box.to_links[110].find("-TRYAGAIN the request was forwarded too often") !=
        std::string::npos);
}

TEST_CASE("keys of unlike owners are told apart by where each runs") {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1}, {"dc", "r1", {1u << 31}, "h", 2}}, &topology)
              .empty());
  RegisterStore store(1);
  Leases leases(topology, 0, 0);
  Steward steward(topology, 0, 1, StewardOptions{}, store, leases);
  WriteBoard board(1);
  Lane lane(topology, Identity{"ring", 0, 0, 1, 1}, 0, LaneOptions{}, store, leases, board,
            &steward);
  auto view = std::make_shared<View>();
  view->nodes.assign(2, {NodeState::kNormal, 1, 0});
  lane.handle_note({}, ViewChanged{view});
  std::vector<Token> tokens = {5, 1u << 31, 6};
  Plan plan = lane.plan(tokens, false, true, Level::kDcOne);
  CHECK(plan.refusal.starts_with("-CLUSTERDOWN no live owner for slot 8192 in dc"));
  CHECK(lane.plan(tokens, false, false, Level::kDcOne).refusal.starts_with("-CROSSSLOT"));
  lane.dialed({}, 1);
  Hello hello;
  hello.cluster = "ring";
  hello.dc = "dc";
  hello.rack = "r1";
  hello.tokens = {1u << 31};
  hello.incarnation = 1;
  hello.topology = topology.fingerprint();
  std::string welcome;
  write_message(MessageKind::kWelcome, 0, hello, &welcome);
  CHECK(lane.received({}, 1, welcome) == welcome.size());
  plan = lane.plan(tokens, false, true, Level::kDcOne);
  CHECK(plan.kind == Plan::Kind::kScatter);
  CHECK(plan.groups == std::vector<std::vector<uint32_t>>{{0, 2}, {1}});
}

}  // namespace
}  // namespace dyno::coordinator_test
