// SPDX-License-Identifier: Apache-2.0
//
// Stories of a group of three, in which node 0 is preferred as the leader.
#include "ring/consensus/consensus.h"

#include <doctest/doctest.h>

#include "tests/support/small_ring.h"

namespace dyno::consensus_test {
namespace {

using Answers = std::vector<std::string>;

struct Story : SmallRing {
  explicit Story(bool is_durable = false) : SmallRing({}, {}, is_durable) {
    timeout_ms = 10'000;
    REQUIRE(command(0, "a=old") == "0 OK");
  }

  // The only node that serves; kNoNode: none does, or several.
  [[nodiscard]] NodeIndex leader() const {
    std::vector<NodeIndex> nodes;
    for (NodeIndex node = 0; node < kNodes; ++node) {
      if (!stewards[node]->view()->leaders->serving->all.empty()) nodes.push_back(node);
    }
    return nodes.size() == 1 ? nodes.front() : kNoNode;
  }
  bool pass_until(const std::function<bool()>& holds, int64_t limit_ms = 15'000) {
    for (int64_t spent = 0; spent < limit_ms && !holds(); spent += 10) pass(10);
    return holds();
  }
  bool comes_to_lead(NodeIndex node, int64_t limit_ms = 15'000) {
    return pass_until([&] { return leader() == node; }, limit_ms);
  }
  std::string command(NodeIndex node, const std::string& line) {
    begin(node, line, Level::kDcQuorum);
    return pass_until([&] { return !answers.empty(); }) ? answers.front() : "nothing";
  }
  void isolate(NodeIndex node) {
    for (const int step : {1, 2}) cut(node, static_cast<NodeIndex>((node + step) % kNodes));
    drop_held();
  }
  void heal() {
    for (NodeIndex node = 0; node < kNodes; ++node)
      join(node, static_cast<NodeIndex>((node + 1) % kNodes));
  }
  void restart_empty(NodeIndex node) {
    isolate(node);
    stores[node]->registers.clear();
    start(node, 2);
  }
  bool all_get(const std::string& key, const std::string& value) {
    return pass_until([&] {
      return std::ranges::all_of(
          stores, [&](const auto& store) { return store->registers[key].value == value; });
    });
  }
};

TEST_CASE_FIXTURE(Story, "the preferred node leads, and stays while nothing fails") {
  pass(3000);
  CHECK(leader() == 0);
  for (const auto& steward : stewards) {
    CHECK(steward->view()->leaders->of(0, 0) == 0);
    CHECK(steward->view()->leaders->log_bytes == 0);
    CHECK(steward->consensus().is_sound());
  }
  CHECK(stewards[0]->view()->leaders->elections == 1);
}

TEST_CASE_FIXTURE(Story, "the next leader has a write that only one follower had stored") {
  hold(0, 1);
  CHECK(command(0, "a=new") == "0 OK");
  isolate(0);
  CHECK(command(1, "a?") == "0 new");
  heal();
  CHECK(comes_to_lead(0));
  CHECK(all_get("a", "new"));
}

TEST_CASE_FIXTURE(Story, "a leader that nobody hears answers no read with what has been replaced") {
  for (const NodeIndex node : {1, 2}) {
    hold(0, node);
    hold(node, 0);
  }
  REQUIRE(pass_until([&] { return !lanes[1]->replicas().leader_states()->all.empty(); }));
  CHECK(ask(1, "a=new", Level::kDcQuorum) == "0 OK");
  REQUIRE(stores[0]->registers["a"].value == "old");
  CHECK(ask(0, "a?", Level::kDcQuorum) != "0 old");
}

TEST_CASE_FIXTURE(Story, "the writes of a deposed leader are undone, and reach nobody") {
  timeout_ms = 200;
  for (const NodeIndex node : {1, 2}) hold(0, node);
  begin(0, "a=lost", Level::kDcQuorum);
  begin(0, "b=lost", Level::kDcQuorum);
  isolate(0);
  REQUIRE(comes_to_lead(1));
  for (const auto& steward : stewards) steward->repair();
  heal();
  CHECK(comes_to_lead(0));
  pass(3000);
  CHECK((all_get("a", "old") && all_get("b", "")));
  CHECK(stewards[0]->view()->leaders->undone > 0);
}

TEST_CASE_FIXTURE(Story, "a leader lists no keys of a slot with an uncommitted write") {
  constexpr LinkId kAsker = 77;
  const auto is_answered = [&] {
    ListKeys list{.slot = slot_of(token_of("a", 0)), .last_token = UINT32_MAX};
    const std::string body = body_of(list);
    REQUIRE(stewards[0]->handle_question(now, kAsker, 1, {MessageKind::kList, 0, 1, body}) ==
            Handled::kDone);
    return stewards[0]->outbox().to_links.erase(kAsker) != 0;
  };
  CHECK(is_answered());
  for (const NodeIndex node : {1, 2}) hold(0, node);
  begin(0, "a=new", Level::kDcQuorum);
  CHECK(!is_answered());
}

TEST_CASE_FIXTURE(Story, "a write that is undone in time has a known outcome") {
  for (const NodeIndex node : {1, 2}) hold(0, node);
  begin(0, "a=new", Level::kDcQuorum);
  isolate(0);
  REQUIRE(comes_to_lead(1));
  heal();
  REQUIRE(pass_until([&] { return !answers.empty(); }));
  // It runs again if its node has found a majority by then.
  const bool has_run = answers.front() == "0 OK";
  CHECK((has_run || answers.front().starts_with("1 -")));
  CHECK(all_get("a", has_run ? "new" : "old"));
}

TEST_CASE_FIXTURE(Story, "a member that has forgotten a write elects nobody who lacks it") {
  isolate(2);
  CHECK(command(0, "a=new") == "0 OK");
  isolate(0);
  restart_empty(1);
  join(1, 2);
  pass(5000);
  CHECK(leader() == kNoNode);
  CHECK(!command(2, "a?").starts_with("0"));
  heal();
  CHECK(comes_to_lead(0));
  CHECK(command(2, "a?") == "0 new");
}

TEST_CASE_FIXTURE(Story, "once it has caught up, the group can do without another") {
  restart_empty(1);
  heal();
  REQUIRE(pass_until([&] { return stewards[1]->consensus().is_sound(); }));
  isolate(0);
  CHECK(comes_to_lead(1));
  CHECK(command(2, "a?") == "0 old");
}

TEST_CASE_FIXTURE(Story, "a follower that is cut off disturbs no leader when it returns") {
  isolate(2);
  pass(3000);
  CHECK(command(1, "a=new") == "0 OK");
  heal();
  CHECK(all_get("a", "new"));
  CHECK((leader() == 0 && stewards[0]->view()->leaders->elections == 1));
}

// Begins `phase_ms` into the period of the heartbeats. Returns how long a write at `client` takes.
int64_t delay_ms(int64_t phase_ms, NodeIndex client, const std::function<void(Story&)>& fault) {
  Story story;
  story.pass(1000 + phase_ms);
  fault(story);
  const int64_t began_ms = story.now.unix_ms;
  CHECK(story.command(client, "a=new") == "0 OK");
  return story.now.unix_ms - began_ms;
}

TEST_CASE("a partial cut delays a write no longer than a full one") {
  const auto silence = [](Story& story, NodeIndex node) {
    story.hold(0, node);
    story.hold(node, 0);
  };
  std::function<void(Story&)> partial;
  SUBCASE("nobody can dial the leader") {
    partial = [](Story& story) {
      for (const NodeIndex node : {1, 2}) story.bar(node, 0);
    };
  }
  SUBCASE("one follower cannot") {
    partial = [](Story& story) { story.bar(1, 0); };
  }
  SUBCASE("both links between them break") {
    partial = [](Story& story) { story.cut(0, 1); };
  }
  SUBCASE("they fall silent") {
    partial = [&](Story& story) { silence(story, 1); };
  }
  SUBCASE("in one direction") {
    partial = [](Story& story) { story.hold(0, 1); };
  }
  const auto full = [&](Story& story) {
    for (const NodeIndex node : {1, 2}) silence(story, node);
  };
  int64_t partial_ms = 0;
  int64_t full_ms = 0;
  for (int64_t phase_ms = 0; phase_ms < 100; phase_ms += 10) {
    partial_ms = std::max(partial_ms, delay_ms(phase_ms, 1, partial));
    full_ms = std::max(full_ms, delay_ms(phase_ms, 1, full));
  }
  CHECK(partial_ms <= full_ms);
}

TEST_CASE_FIXTURE(Story, "the member that all reach leads for as long as a cut lasts") {
  pass(1000);
  cut(0, 1);
  REQUIRE(comes_to_lead(2));
  CHECK_FALSE(pass_until([&] { return leader() != 2; }));
  for (const NodeIndex node : {0, 1, 2}) CHECK(ask(node, "a=new", Level::kDcQuorum) == "0 OK");
  heal();
  CHECK(comes_to_lead(0));
}

TEST_CASE_FIXTURE(Story,
                  "a node that nobody can dial finds the leader, and does not get its place") {
  pass(1000);
  for (const NodeIndex node : {1, 2}) bar(node, 0);
  REQUIRE(comes_to_lead(1));
  CHECK(command(0, "a=new") == "0 OK");
  CHECK_FALSE(pass_until([&] { return leader() != 1; }));
}

TEST_CASE_FIXTURE(Story, "a node that can dial nobody is handed nothing") {
  pass(1000);
  for (const NodeIndex node : {1, 2}) bar(0, node);
  REQUIRE(comes_to_lead(1));
  CHECK_FALSE(pass_until([&] { return leader() != 1; }));
}

TEST_CASE_FIXTURE(Story, "a leader hands over without waiting for its lease, and gets it back") {
  pass(200);
  stewards[0]->wish(NodeState::kLeaving);
  begin(2, "a=new", Level::kDcQuorum);
  CHECK(comes_to_lead(1, Election::kPromiseUs / kMicrosPerMs / 5));
  CHECK(all_get("a", "new"));
  CHECK(answers == Answers{"0 OK"});
  stewards[0]->wish(NodeState::kNormal);
  CHECK(comes_to_lead(0));
}

TEST_CASE("durable nodes that all restart have a write that no follower had merged") {
  Story story(/*is_durable=*/true);
  story.hold(0, 1);
  story.hold(0, 2);
  story.begin(0, "a=new", Level::kDcQuorum);
  story.deliver(0, 2);
  REQUIRE(story.answers == Answers{"0 OK"});
  REQUIRE(story.stores[2]->registers["a"].value != "new");
  for (const NodeIndex node : {0, 1}) story.isolate(node);
  for (const NodeIndex node : {0, 1, 2}) story.start(node, 2);
  story.join(1, 2);
  REQUIRE(story.comes_to_lead(1, 60'000));
  CHECK(story.command(1, "a?") == "0 new");
}

TEST_CASE("a member whose disk is behind a peer's memory of it elects nobody who lacks a write") {
  Story story(/*is_durable=*/true);
  story.pass(500);
  const ModelRaftDisk snapshot = story.disks[1];
  const auto registers = story.stores[1]->registers;
  REQUIRE(story.command(0, "b=seen") == "0 OK");
  story.pass(500);
  story.isolate(2);
  REQUIRE(story.command(0, "a=new") == "0 OK");
  story.isolate(0);
  story.disks[1] = snapshot;
  story.stores[1]->registers = registers;
  for (const NodeIndex node : {1, 2}) story.start(node, 2);
  story.join(1, 2);
  CHECK(
      !story.pass_until([&] { return story.leader() != kNoNode && story.leader() != 0; }, 60'000));
  story.heal();
  CHECK(story.comes_to_lead(0));
  CHECK(story.all_get("a", "new"));
  CHECK(story.pass_until([&] { return story.stewards[1]->consensus().is_sound(); }));
}

TEST_CASE_FIXTURE(Story, "nodes without disks that all restart begin anew") {
  for (const NodeIndex node : {0, 1, 2}) isolate(node);
  for (const NodeIndex node : {0, 1, 2}) restart_empty(node);
  heal();
  REQUIRE(comes_to_lead(0));
  CHECK(command(1, "a?") == "0 ");
  CHECK(command(2, "a=new") == "0 OK");
}

}  // namespace
}  // namespace dyno::consensus_test
