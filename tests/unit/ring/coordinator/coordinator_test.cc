// SPDX-License-Identifier: Apache-2.0
//
// Requests at every level: where they run, what they wait for, and how they are answered when that
// does not arrive. Node 0 is the leader, and the primary.
#include "ring/coordinator/coordinator.h"

#include "tests/support/finds.h"
#include "tests/support/small_ring.h"

namespace dyno::coordinator_test {
namespace {

using Answers = std::vector<std::string>;
constexpr Level kEachDc = Level::kDcEachSafeQuorum;
// Requests end before the followers of a silent leader elect another.
constexpr int64_t kBriefMs = 200;

void hold_all_of_first(SmallRing& ring) {
  for (const NodeIndex node : {1, 2}) ring.hold(0, node);
}

// For a test that plays the driver of a lane itself.
Request write_at(const SmallRing& ring, Level level) {
  Request request;
  request.id = 1;
  request.write = request.is_withdrawable = true;
  request.level = level;
  request.deadline_us = ring.now.mono_us + ring.timeout_ms * kMicrosPerMs;
  request.keys = {{0, "a", token_of("a", 0)}};
  request.command = "a=1";
  return request;
}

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

TEST_CASE("a quorum write runs at the leader, and waits for one other rack") {
  SmallRing ring;
  hold_all_of_first(ring);
  CHECK(ring.ask(0, "a=1", Level::kDcQuorum) == "nothing");
  ring.deliver(0, 2);
  CHECK(ring.answers == Answers{"0 OK"});
  ring.release();
  CHECK(ring.ask(1, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(ring.ask(2, "a?", Level::kDcQuorum) == "0 2");
  ring.pass(10);
  CHECK(stamp_rack(ring.stores[2]->registers["a"].stamp) == 1);
}

TEST_CASE("large writes take turns, and one whose turn does not come is not applied") {
  LaneOptions options;
  options.coordinator.writes = {.large_bytes = 8, .bytes_min = 1, .bytes_max = 1};
  for (const NodeIndex asked : {0, 1}) {
    SmallRing ring(options);
    ring.are_withdrawable = false;
    ring.timeout_ms = kBriefMs;
    const auto write = [&](std::initializer_list<const char*> commands) {
      hold_all_of_first(ring);
      for (const char* command : commands) ring.begin(asked, command, Level::kDcQuorum);
    };
    const auto value = [&] { return ring.stores[0]->registers["a"].value; };
    write({"a=the first", "a=the second", "a=the third"});
    CHECK(value() == "the first");
    ring.release();
    ring.pass(50);
    CHECK(ring.answers == std::vector<std::string>(3, "0 OK"));
    CHECK(value() == "the third");

    write({"a=in time", "a=too late", "a=1"});
    CHECK(value() == "1");
    ring.pass(kBriefMs + 10);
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
  ring.timeout_ms = kBriefMs;
  hold_all_of_first(ring);
  ring.begin(0, "a=first", Level::kDcQuorum);
  ring.begin(0, "a=old", Level::kDcQuorum);
  ring.pass(kBriefMs / 2 + 10);
  ring.begin(0, "a=new", Level::kDcQuorum);
  ring.release();
  ring.pass(50);
  CHECK(ring.answers == std::vector<std::string>(3, "0 OK"));
  CHECK(ring.stores[0]->registers["a"].value == "old");
}

TEST_CASE("without acknowledgements the outcome of a write is not known") {
  for (const Level level : {Level::kDcQuorum, Level::kDcSafeQuorum, Level::kDcPair, kEachDc}) {
    const bool has_three_racks = level == Level::kDcQuorum || level == Level::kDcSafeQuorum;
    SmallRing ring({}, has_three_racks ? std::vector<NodeSpec>() : SmallRing::pair_and_far());
    ring.timeout_ms = kBriefMs;
    level == kEachDc ? ring.hold(0, 2) : hold_all_of_first(ring);
    ring.begin(0, "a=1", level);
    ring.pass(kBriefMs - 10);
    CHECK(ring.answers.empty());
    ring.pass(20);
    const std::string_view error = level == kEachDc ? kSafeQuorumError : kUnknownOutcomeError;
    CHECK(ring.answers == Answers{"2 " + std::string(error)});
  }
}

TEST_CASE("a read, and a write that changes nothing, wait for the commit of what they have found") {
  SmallRing ring;
  ring.timeout_ms = kBriefMs;
  hold_all_of_first(ring);
  ring.begin(0, "a=1", Level::kDcQuorum);
  CHECK(ring.ask(0, "b?", Level::kDcQuorum) == "0 ");
  ring.stores[0]->unchanged = {"a"};
  ring.begin(0, "a?", Level::kDcQuorum);
  REQUIRE(ring.answers.empty());
  CHECK(ring.ask(0, "a=2", Level::kDcQuorum) == "nothing");
  SUBCASE("it comes") {
    ring.release();
    CHECK(ring.answers == Answers{"0 OK", "0 1", "0 same"});
  }
  SUBCASE("it does not") {
    ring.pass(kBriefMs + 10);
    CHECK(std::ranges::count(ring.answers, "1 " + std::string(kNoLeaderError)) == 2);
  }
}

TEST_CASE("a write that changes nothing is answered when all data centers hold what it found") {
  SmallRing ring({}, SmallRing::three_dcs());
  ring.stores[0]->registers["a"] = {ring.stores[0]->next_stamp(), "only here"};
  ring.stores[0]->unchanged = {"a"};
  ring.logs[2].appended = 1;
  CHECK(ring.ask(0, "a=1", kEachDc) == "nothing");
  for (const auto& store : ring.stores) CHECK(store->registers["a"].value == "only here");
  ring.logs[2].synced = 1;
  ring.settle();
  CHECK(ring.answers == Answers{"0 same"});
}

TEST_CASE("a rack that cannot merge a write counts when it has pulled the key") {
  SmallRing ring({}, SmallRing::pair_and_far());
  ring.stores[1]->patched = {"a"};
  hold_all_of_first(ring);
  SUBCASE("the frame is merged at once") {}
  SUBCASE("the rest of the frame waits for the disk") {
    ring.stores[1]->waits_after_patch = true;
  }
  ring.begin(0, "a=1", Level::kDcPair);
  ring.deliver(0, 1);
  ring.bring_back(1);
  CHECK(ring.answers.empty());
  ring.release();
  CHECK(ring.answers == Answers{"0 OK"});
  CHECK(ring.stores[1]->registers["a"].value == "1");
}

TEST_CASE("nor does it count for the next write of that key before") {
  SmallRing ring({}, SmallRing::pair_and_far());
  ring.stores[1]->patched = ring.stores[0]->huge = {"a"};
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  ring.stores[1]->patched.clear();
  SUBCASE("at once") {}
  SUBCASE("after many pulls have failed") {
    ring.stores[1]->refused_states = {"a"};  // Repair would bring it.
    ring.pass(20'000);
    ring.stores[1]->refused_states.clear();
  }
  ring.hold(0, 1);
  ring.begin(0, "a=2", Level::kDcPair);
  ring.deliver(0, 1);
  CHECK((ring.stores[1]->registers["a"].value == "2" && ring.answers.empty()));
  ring.stores[0]->huge.clear();
  ring.release();
  CHECK(ring.answers == Answers{"0 OK"});
  ring.pass(7000);
  CHECK_FALSE(ring.lacks_any(1, 0));
}

TEST_CASE("by default one of two racks goes on alone, but not at DC_QUORUM") {
  SmallRing ring({}, SmallRing::pair_and_far());
  CHECK(ring.ask(1, "a=1", Level::kDcQuorum) == "0 OK");
  ring.cut(0, 1);
  ring.pass(2000);
  CHECK(ring.ask(1, "a=2", Level::kDcQuorum).starts_with("1 -NOREPLICAS"));
  CHECK(ring.ask(1, "a=3", Level::kDcPair) == "0 OK");
}

TEST_CASE("other data centers get a leader's write once it is committed") {
  SmallRing ring({}, SmallRing::pair_and_far());
  ring.hold(0, 1);
  CHECK(ring.ask(0, "a=1", Level::kDcQuorum) == "nothing");
  ring.pass(100);
  CHECK(!ring.stores[2]->registers.contains("a"));
  ring.release();
  CHECK(ring.stores[2]->registers["a"].value == "1");
}

TEST_CASE("a key that could not be merged comes from another rack when its writer has gone") {
  SmallRing ring;
  ring.stores[1]->patched = ring.stores[0]->huge = {"a"};
  CHECK(ring.ask(0, "a=1", Level::kDcOne) == "0 OK");
  CHECK(ring.lanes[1]->coordinator().owes_nothing());
  ring.cut(0, 1);
  ring.cut(0, 2);
  for (int i = 0; i < 1000 && ring.stores[1]->registers["a"].value.empty(); ++i) ring.pass(10);
  CHECK(ring.stores[1]->registers["a"].value == "1");
  CHECK(ring.lacks_any(1, 0));
}

TEST_CASE("whether a quorum is there is looked at before anything runs") {
  SmallRing ring;
  ring.cut(0, 1);
  ring.cut(0, 2);
  ring.pass(500);
  CHECK(ring.ask(0, "a=1", Level::kDcQuorum) ==
        "1 -NOREPLICAS Not enough good replicas to write.\r\n");
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) ==
        "1 -CLUSTERDOWN quorum unavailable, 1 of 2 answered\r\n");
  CHECK(ring.stores[0]->registers.empty());
  ring.pass(500);
  CHECK(ring.ask(1, "a=2", Level::kDcQuorum) == "0 OK");
  CHECK(ring.ask(1, "a?", Level::kDcSafeQuorum) == "0 2");
}

TEST_CASE("a read at DC_EACH_SAFE_QUORUM shows what any data center knows, or fails") {
  SmallRing ring({}, SmallRing::three_dcs());
  // Written where no stream has a part in it.
  ring.stores[2]->registers["a"] = {512, "new"};
  CHECK(ring.ask(0, "a?", Level::kDcQuorum) == "0 ");
  SUBCASE("all answer") {
    CHECK(ring.ask(0, "a?", kEachDc) == "0 new");
    CHECK(ring.lanes[0]->coordinator().counts().states_merged == 1);
    return;
  }
  SUBCASE("the key is too large to send") {
    ring.stores[2]->huge = {"a"};
  }
  SUBCASE("one is away") {
    ring.cut(0, 1);
    CHECK(ring.ask(0, "a=1", kEachDc).starts_with("1 -NOREPLICAS"));
  }
  CHECK(ring.ask(0, "a?", kEachDc) == "1 " + std::string(kSafeQuorumError));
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

TEST_CASE("a request waits for the next leader, unless it is withdrawn") {
  SmallRing ring;
  ring.timeout_ms = 2000;
  ring.cut(0, 1);
  ring.cut(0, 2);
  CHECK(ring.ask(2, "a=1", Level::kDcSafeQuorum) == "nothing");
  SUBCASE("it is not") {
    ring.pass(1000);
    CHECK(ring.answers == Answers{"0 OK"});
    CHECK(ring.ask(1, "a?", Level::kDcSafeQuorum) == "0 1");
  }
  SUBCASE("it is") {
    ring.lanes[2]->withdraw(1);
    ring.pass(1000);
    CHECK(ring.answers == Answers{"1 " + std::string(Coordinator::kWithdrawnReply)});
    for (const auto& store : ring.stores) CHECK(store->registers.empty());
  }
}

TEST_CASE("a request that is withdrawn on its way runs if it need not wait") {
  SmallRing ring;
  ring.hold(1, 0);
  ring.begin(1, "a=1", Level::kDcQuorum);
  ring.lanes[1]->withdraw(1);
  ring.release();
  CHECK(ring.answers == Answers{"0 OK"});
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
  for (const Level level : {Level::kDcOne, Level::kDcQuorum}) {
    CHECK(ring.ask(0, "a=1", level) == "0 OK");
    CHECK(stamp_rack(ring.stores[1]->registers["a"].stamp) > 1);
  }
  ring.pass(600);
  CHECK(ring.stewards[0]->own_state() == NodeState::kNormal);
}

TEST_CASE("what a leader has no room for is not tried elsewhere") {
  LaneOptions options;
  options.coordinator.request_bytes_max = 100;
  SmallRing ring(options);
  hold_all_of_first(ring);
  ring.begin(0, "a=" + std::string(200, 'v'), Level::kDcQuorum);
  ring.begin(1, "a=1", Level::kDcQuorum);
  ring.release();
  CHECK(std::ranges::count(ring.answers, "1 " + std::string(Coordinator::kFullReply)) == 1);
  CHECK(ring.lanes[1]->coordinator().counts().failed_over == 0);
}

TEST_CASE("a request that would not fit a message is refused") {
  SmallRing ring;
  Request request{.id = 1, .write = true, .level = Level::kDcQuorum, .deadline_us = kNever};
  request.keys.assign(2, {0, std::string(kBodyBytesMax / 4, 'a'), token_of("a", 0)});
  request.command.resize(kBodyBytesMax / 2);
  ring.lanes[1]->begin(ring.now, std::move(request));
  const Outbox& box = ring.lanes[1]->drain(ring.now);
  REQUIRE(box.answers.size() == 1);
  CHECK(box.answers[0].outcome == Outcome::kNotApplied);
}

TEST_CASE("a write that was sent and lost runs at the next leader") {
  for (bool repeatable : {false, true}) {
    SmallRing ring;
    ring.timeout_ms = 2000;
    ring.hold(1, 0);
    ring.begin(1, "a=1", Level::kDcQuorum, repeatable);
    CHECK(ring.answers.empty());
    ring.cut(1, 0);
    ring.cut(2, 0);
    ring.pass(1000);
    REQUIRE(ring.answers.size() == 1);
    CHECK(ring.answers[0] == "0 OK");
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
  Outbox& box = ring.lanes[0]->drain(ring.now);
  CHECK(box.runs.empty());
  CHECK(box.to_links[110].find("-TRYAGAIN the request was forwarded too often") !=
        std::string::npos);
}

TEST_CASE("keys of unlike owners are told apart by where each runs") {
  Topology topology;
  REQUIRE(Topology::make({{"dc", "r1", {0}, "h", 1}, {"dc", "r1", {1u << 31}, "h", 2}}, &topology)
              .empty());
  RegisterStore store(1);
  SharedLogs logs{1, /*is_durable=*/false};
  Steward steward(topology, 0, 1, StewardOptions{}, store, logs);
  Lane lane(topology, Identity{"ring", 0, 0, 1, 1}, 0, LaneOptions{}, store, logs, &steward);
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

TEST_CASE("a write is answered when the disk of its own node has it" *
          Finds{PlantedFault::kRepliesBeforeSync}) {
  SmallRing ring;
  Lane& lane = *ring.lanes[0];
  lane.begin(ring.now, write_at(ring, Level::kDcOne));
  const Outbox box = std::exchange(lane.drain(ring.now), {});
  REQUIRE(box.runs.size() == 1);
  Coordinator::Ran ran = ring.stores[0]->run(box.runs.front());
  ran.logged = ring.logs[0].appended = 1;
  lane.ran(ring.now, box.runs.front().run, std::move(ran));
  ring.pass(50);
  CHECK(ring.answers.empty());
  ring.logs[0].synced = 1;
  ring.settle();
  CHECK(ring.answers == Answers{"0 OK"});
}

TEST_CASE("a request that waits is withdrawn when the link of its client's node closes" *
          Finds{PlantedFault::kOutlivesLink}) {
  SmallRing ring;
  ring.lanes[1]->begin(ring.now, write_at(ring, Level::kDcQuorum));
  const std::string bytes = ring.lanes[1]->drain(ring.now).to_nodes[0];
  Lane& leader = *ring.lanes[0];
  REQUIRE(leader.accepted(ring.now, SmallRing::link_of(1, 0), bytes) == bytes.size());
  const Outbox box = std::exchange(leader.drain(ring.now), {});
  REQUIRE(box.runs.size() == 1);
  leader.blocked(ring.now, box.runs.front().run);
  leader.accepted_closed(SmallRing::link_of(1, 0));
  CHECK(leader.drain(ring.now).withdrawn == std::vector{box.runs.front().run});
}

}  // namespace
}  // namespace dyno::coordinator_test
