// SPDX-License-Identifier: Apache-2.0
//
// How a member's keys follow its log, and from whom it pulls what they lack.
#include "ring/consensus/apply/catch_up.h"

#include <doctest/doctest.h>

#include "ring/consensus/apply/log_applier.h"
#include "tests/support/finds.h"
#include "tests/support/log_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::catch_up_test {
namespace {

using Nodes = std::vector<NodeIndex>;

struct Keys : LogParts {
  Keys() {
    for (const NodeIndex node : {1, 2}) {
      repair.link_up(now, node);
      (void)serve_pull(node);  // That of the background.
    }
  }

  // Asks again, and gets these answers for the group. Returns from whom it pulls then.
  Nodes hear(const std::map<NodeIndex, LogStatus>& statuses, GroupId of = 0) {
    pass(200 * kMicrosPerMs);
    catch_up.advance(now, facts);
    const std::vector<Message> questions = take(outbox.to_nodes[1]);
    REQUIRE(!questions.empty());
    const uint64_t round = questions.back().as<LogQuestion>().round;
    for (auto [node, status] : statuses) {
      status.round = round;
      const NodeIndex from = node;
      REQUIRE(catch_up.handle_status(from, of == 0 ? group.id : of, status));
    }
    catch_up.advance(now, facts);
    Nodes sources;
    for (const NodeIndex node : {1, 2}) {
      if (serve_pull(node)) sources.push_back(node);
    }
    return sources;
  }
  // The node has the same keys.
  bool serve_pull(NodeIndex node) {
    for (bool was_asked = false;; was_asked = true) {
      repair.handle_timeout(now);
      const std::vector<Message> questions = take(repairs.to_nodes[node]);
      if (questions.empty()) return was_asked;
      for (const Message& each : questions) {
        if (each.kind == MessageKind::kRanges) {
          repair.handle_ranges(now, node, each.id,
                               repair.responder().answer(each.as<Ranges>(), {}));
        } else {
          repair.handle_digests(now, node, each.id,
                                repair.responder().answer(each.as<Digests>(), {}));
        }
      }
    }
  }
  void lose(uint64_t index) {
    SlotSet slots;
    slots.insert(1);
    catch_up.lack(&slots, index, /*has_lost=*/true);
  }

  RegisterStore store{1};
  Outbox repairs;
  AntiEntropy repair{topology, 0, {}, store, store, repairs};
  KeyCatchUp catch_up{group, links, repair, 100};
  KeyCatchUp::Facts facts{.may_pull = true};
  DirtyKeys dirty{group, links, store, repair, 200};
  LogApplier applier{group.id, log, store, catch_up, dirty};
};

TEST_CASE_FIXTURE(
    Keys, "it pulls from a caught-up member that has applied enough, and lost nothing meanwhile") {
  lose(5);
  LogStatus caught_up{.is_caught_up = true, .applied = 5};
  CHECK(!catch_up.handle_status(2, group.id, caught_up));
  CHECK(hear({{1, {.is_caught_up = true, .applied = 4}}, {2, {.applied = 9}}}).empty());
  CHECK(hear({{2, caught_up}}) == Nodes{2});
  ++caught_up.losses;
  CHECK(hear({{2, caught_up}}).empty());
  CHECK(!catch_up.is_caught_up());
  CHECK(hear({{2, caught_up}}) == Nodes{2});
  CHECK(hear({{2, caught_up}}).empty());
  CHECK((catch_up.is_caught_up() && !catch_up.has_lost()));
}

TEST_CASE_FIXTURE(Keys, "it does not wait for a member from which nothing may be pulled yet") {
  lose(0);
  repair.allow(1, false);
  const LogStatus caught_up{.is_caught_up = true};
  CHECK(hear({{1, caught_up}}).empty());
  CHECK(hear({{1, caught_up}, {2, caught_up}}) == Nodes{2});
}

TEST_CASE_FIXTURE(Keys, "it chooses anew when its source goes, and not before it has a log") {
  lose(0);
  facts.may_pull = false;
  CHECK(hear({{2, {.is_caught_up = true}}}).empty());
  facts.may_pull = true;
  catch_up.advance(now, facts);
  CHECK(serve_pull(2));
  links.peers[2].is_up = false;
  catch_up.advance(now, facts);
  CHECK(hear({{1, {.is_caught_up = true}}}) == Nodes{1});
}

TEST_CASE_FIXTURE(
    Keys,
    "if nobody is caught up, the leader pulls from all, or from a majority that has lost nothing") {
  facts.leads = true;
  SUBCASE("all") {
    lose(0);
    CHECK(hear({{1, {}}}).empty());
    CHECK(hear({{2, {.has_lost = true}}}) == Nodes{1, 2});
  }
  SUBCASE("a majority") {
    catch_up.lack(nullptr, 0, /*has_lost=*/false);
    CHECK(hear({{1, {.has_lost = true}}}).empty());
    CHECK(hear({{1, {}}}) == Nodes{1});
  }
}

TEST_CASE_FIXTURE(Keys, "a new group gets its keys from a caught-up member of the former one") {
  catch_up.succeed({{.id = 77, .members = {1, 2}, .ranges = group.ranges}});
  facts.leads = true;
  CHECK(hear({{1, {}}, {2, {}}}).empty());
  CHECK(hear({{1, {}}, {2, {.is_caught_up = true}}}, 77) == Nodes{2});
}

TEST_CASE_FIXTURE(Keys, "a member of the former group is no source before it has applied the seal" *
                            Finds{PlantedFault::kIgnoresSeal}) {
  RingDocument document = topology.document();
  document.switched = document.epoch = 5;
  topology = Topology(std::make_shared<const RingDocument>(document));
  catch_up.succeed({{.id = 77, .members = {1, 2}, .ranges = group.ranges}});
  CHECK(hear({{1, {.is_caught_up = true}}, {2, {.is_caught_up = true, .seal = 4}}}, 77).empty());
  CHECK(hear({{1, {.is_caught_up = true}}, {2, {.is_caught_up = true, .seal = 5}}}, 77) ==
        Nodes{2});
}

TEST_CASE_FIXTURE(Keys, "committed entries are merged in order, but not the member's own") {
  append_entry(log, 1, "a=1@256;b=1@256;");
  const SharedEntry own = append_entry(log, 2, "c=1@512;", /*is_own=*/true);
  append_entry(log, 3, "d=1@768;");
  store.away = {"b"};
  CHECK(applier.apply(now, 2).empty());
  CHECK((applier.applied() == 0 && applier.next_timeout() != kNever));
  store.away = {};
  CHECK(applier.apply(now, 2) == std::vector{own});
  CHECK((applier.applied() == 2 && applier.next_timeout() == kNever));
  CHECK((store.registers.size() == 2 && store.registers["b"].value == "1"));
}

TEST_CASE_FIXTURE(Keys, "much is merged in several turns") {
  for (int i = 0; i < 2; ++i) append_entry(log, 1, "a=" + std::string(300'000, 'x') + "@256;");
  (void)applier.apply(now, 2);
  CHECK((applier.applied() == 1 && applier.next_timeout() == now.mono_us));
}

}  // namespace
}  // namespace dyno::catch_up_test
