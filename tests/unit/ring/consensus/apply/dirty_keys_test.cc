// SPDX-License-Identifier: Apache-2.0
//
// When a deposed leader gives up the keys that it has written, and for what.
#include "ring/consensus/apply/dirty_keys.h"

#include <doctest/doctest.h>

#include "ring/consensus/apply/log_applier.h"
#include "ring/core/planted_fault.h"
#include "tests/support/log_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::dirty_keys_test {
namespace {

constexpr LogStatus kCaughtUp{.is_caught_up = true, .applied = 1};

// Its first entry is committed, and the second has left its log. The others have the first.
struct Deposed : LogParts {
  Deposed() {
    append_entry(log, 1, "a=kept@256;", /*is_own=*/true);
    append_entry(log, 1, "a=lost@512;b=lost@512;", /*is_own=*/true);
    (void)theirs.apply_state(log.at(1)->frames);
    (void)store.apply_state(log.at(2)->frames);
    (void)applier.apply(now, 1);
    for (const NodeIndex node : {1, 2}) repair.link_up(now, node);
    applier.reject(log.truncate(1).front());
  }

  void turn() { undone += applier.undo(now, &committed).size(); }
  // It asks again, and gets these answers.
  void hear(const std::map<NodeIndex, LogStatus>& statuses) {
    pass(200 * kMicrosPerMs);
    turn();
    const uint64_t round = take(outbox.to_nodes[1]).back().as<LogQuestion>().round;
    for (auto [node, status] : statuses) {
      status.round = round;
      dirty.handle_status(node, group.id, status);
    }
    turn();
  }
  // Returns whether the node was asked for keys.
  bool serve_copy(NodeIndex node) {
    bool was_asked = false;
    for (int steps = 0; steps < 10; ++steps) {
      pass(10 * kMicrosPerMs);
      repair.handle_timeout(now);
      for (const Message& each : take(repairs.to_nodes[node])) {
        std::string bytes;
        PullAnswer answer;
        if (each.kind == MessageKind::kList) {
          repair.handle_list(now, node, each.id,
                             peer.responder().answer(each.as<ListKeys>(), &bytes));
        } else if (each.kind == MessageKind::kPull) {
          was_asked = peer.responder().answer(now, 0, each.as<Pull>(), &answer, &bytes);
          (void)repair.handle_pull(now, node, each.id, answer);
        }
      }
    }
    return was_asked;
  }
  [[nodiscard]] std::string keys() const {
    std::string text;
    for (const auto& [key, held] : store.registers) text += key + "=" + held.value + " ";
    return text;
  }

  RegisterStore store{1};
  RegisterStore theirs{2};
  Outbox repairs;
  AntiEntropy repair{topology, 0, {}, store, store, repairs};
  AntiEntropy peer{topology, 1, {}, theirs, theirs, repairs};
  KeyCatchUp catch_up{group, links, repair, 100};
  DirtyKeys dirty{group, links, store, repair, 200};
  LogApplier applier{group.id, log, store, catch_up, dirty};
  std::vector<SharedEntry> committed;
  size_t undone = 0;
};

TEST_CASE_FIXTURE(Deposed,
                  "keys are replaced when their copy is here, and its source still caught up") {
  hear({{2, {}}});
  CHECK(!serve_copy(2));
  hear({{1, kCaughtUp}});
  CHECK(serve_copy(1));
  CHECK((keys() == "a=lost b=lost " && !applier.is_clean()));
  hear({{1, kCaughtUp}});
  CHECK((keys() == "a=kept " && applier.is_clean() && undone == 1 && committed.empty()));
  CHECK((catch_up.is_caught_up() && !repair.damage().undone.empty()));
}

TEST_CASE_FIXTURE(Deposed, "the planted mistake forgets them at once") {
  plant(PlantedFault::kForgetsBeforeCopy);
  turn();
  plant(PlantedFault::kNone);
  CHECK(store.registers["a"].value != "lost");
  CHECK(!store.registers.contains("b"));
}

TEST_CASE_FIXTURE(Deposed,
                  "a copy does not count if its source has lost keys meanwhile, or is gone") {
  hear({{1, kCaughtUp}});
  REQUIRE(serve_copy(1));
  SUBCASE("lost") {
    hear({{1, {.is_caught_up = true, .applied = 1, .losses = 1}}});
  }
  SUBCASE("gone") {
    links.peers[1].is_linked = false;
    turn();
  }
  CHECK((keys() == "a=lost b=lost " && undone == 0));
}

TEST_CASE_FIXTURE(Deposed, "entries are applied meanwhile, and again if the copy lacks them") {
  hear({{1, kCaughtUp}});
  REQUIRE(serve_copy(1));
  append_entry(log, 2, "a=later@300;c=later@300;");
  (void)applier.apply(now, 2);
  CHECK((applier.applied() == 2 && keys() == "a=lost b=lost c=later "));
  hear({{1, kCaughtUp}});
  CHECK(keys() == "a=later c=later ");
}

TEST_CASE_FIXTURE(Deposed, "a member that lacks trimmed entries is waited for, and gives no copy") {
  log.trim(1);
  for (int i = 0; i < 3; ++i) hear({{1, {.is_caught_up = true}}, {2, {}}});
  CHECK((!serve_copy(1) && !applier.is_clean()));
}

TEST_CASE_FIXTURE(Deposed, "a late write gets a copy of its own key, too") {
  hear({{1, kCaughtUp}});
  REQUIRE(serve_copy(1));
  (void)store.apply_state("c=lost@768;");
  applier.reject("c=lost@768;", /*is_stored=*/true);
  hear({{1, kCaughtUp}});
  CHECK(keys() == "a=lost b=lost c=lost ");
  REQUIRE(serve_copy(1));
  hear({{1, kCaughtUp}});
  CHECK(keys() == "a=kept ");
}

TEST_CASE_FIXTURE(Deposed,
                  "the last copies are kept, once all have twice said that they have none") {
  append_entry(log, 2, "c=later@600;");
  for (int i = 0; i < 3; ++i) hear({{1, {}}});
  hear({{2, {}}});
  CHECK(!applier.is_clean());
  SUBCASE("one has been caught up in between") {
    hear({{1, {}}, {2, {.losses = 1}}});
    CHECK(!applier.is_clean());
  }
  SUBCASE("none has") {
    hear({{1, {}}, {2, {}}});
    CHECK((applier.is_clean() && keys() == "a=lost b=lost " && committed.size() == 1));
    CHECK(catch_up.has_lost());
  }
}

TEST_CASE_FIXTURE(Deposed, "if no write has followed, they are to be proposed again") {
  append_entry(log, 2);
  CHECK(applier.undo_status().suffix_term == 1);
  for (int i = 0; i < 2; ++i) hear({{1, {}}, {2, {}}});
  REQUIRE((dirty.must_propose() && !applier.is_clean() && applier.suffix().size() == 1));
  SUBCASE("not if a member is caught up after all") {
    hear({{1, kCaughtUp}});
    CHECK(!dirty.must_propose());
  }
  SUBCASE("a later suffix is waited for, however long") {
    for (int i = 0; i < 100; ++i) hear({{1, {.undo = {.suffix_term = 2}}}, {2, {}}});
    CHECK((!dirty.must_propose() && !applier.is_clean()));
  }
  SUBCASE("they are kept if nobody hands the lead over") {
    for (int i = 0; i < 100 && !applier.is_clean(); ++i) hear({{1, {}}, {2, {}}});
    CHECK((applier.is_clean() && catch_up.has_lost()));
  }
}

TEST_CASE_FIXTURE(Deposed, "a suffix is in the order of its entries") {
  for (const uint64_t index : {4, 3}) {
    applier.reject(std::make_shared<LogEntry>(
        LogEntry{.term = 1, .index = index, .is_own = true, .records = "of a transaction"}));
  }
  const std::vector<SharedEntry> suffix = applier.suffix();
  REQUIRE(suffix.size() == 3);
  CHECK((suffix[0]->index == 2 && suffix[1]->index == 3 && suffix[2]->index == 4));
}

TEST_CASE_FIXTURE(Deposed, "the disk hears that there is no suffix before a key is forgotten") {
  hear({{1, kCaughtUp}});
  CHECK(applier.keeps_suffix());
  REQUIRE(serve_copy(1));
  turn();
  CHECK((keys() == "a=lost b=lost " && !applier.keeps_suffix()));
  hear({{1, kCaughtUp}});
  CHECK((keys() == "a=kept " && applier.keeps_suffix()));
}

TEST_CASE_FIXTURE(Deposed, "keys that have more than the rejected entries are no suffix") {
  applier.reject("c=intent@768;", /*is_stored=*/true);
  CHECK(applier.suffix().empty());
}

}  // namespace
}  // namespace dyno::dirty_keys_test
