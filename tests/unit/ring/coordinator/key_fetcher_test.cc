// SPDX-License-Identifier: Apache-2.0
//
// When keys are pulled, and pulled again.
#include "ring/coordinator/key_fetcher.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::key_fetcher_test {
namespace {

struct Puller : CoordinatorParts {
  Operation& asked() {
    Operation* op = operations.find(take_one(outbox.to_nodes[1], MessageKind::kCompare).id);
    REQUIRE(op != nullptr);
    return *op;
  }
  Handled answer(const Operation& op) { return fetcher.handle_answer(now, 1, op.id, state); }
  void rest(Operation& op) {
    REQUIRE(op.phase() == Phase::kResting);
    now.mono_us = op.pull.rested_us;
    fetcher.handle_timer(now, op);
  }
  bool lacks() { return fetcher.lacks_any(1, std::vector<std::string_view>{"a"}); }

  KeyFetcher fetcher{replicas, operations, replies, store, store, outbox, counts};
  const CompareAnswer state{{{500, 0, "a=new@500;"}}};
  const Hold hold{{{0, "a"}}};
};

TEST_CASE_FIXTURE(Puller, "a node that has asked for a pull is told how it ended") {
  fetcher.handle_hold(now, kLink, 1, 9, hold);
  CHECK(answer(asked()) == Handled::kDone);
  CHECK(take_one(outbox.to_links[kLink], MessageKind::kHeld).as<Held>().held);
  CHECK(store.registers["a"].value == "new");
  fetcher.handle_hold(now, kLink, 1, 10, hold);
  fetcher.lose(now, asked(), 1);
  CHECK(!take_one(outbox.to_links[kLink], MessageKind::kHeld).as<Held>().held);
  CHECK(operations.size() == 0);
}

TEST_CASE_FIXTURE(Puller, "pulls that nobody waits for are limited") {
  for (int i = 0; i < 10; ++i) fetcher.handle_hold(now, kLink, 1, 0, hold);
  CHECK(take(outbox.to_nodes[1]).size() == 4);
}

TEST_CASE_FIXTURE(Puller, "a key that could not be merged is lacking until a pull succeeds") {
  fetcher.pull_unmerged(now, 1, key("a"), 500);
  Operation& failed = asked();
  fetcher.lose(now, failed, 1);
  CHECK((lacks() && outbox.to_nodes[1].empty()));
  rest(failed);
  Operation& repeated = asked();
  CHECK(answer(repeated) == Handled::kDone);
  CHECK(!lacks());
  rest(repeated);
  CHECK((fetcher.catching_up() == 0 && operations.size() == 0));
}

TEST_CASE_FIXTURE(Puller, "after a question for whole states, earlier answers do not count") {
  fetcher.handle_hold(now, kLink, 1, 9, hold);
  const Operation& op = asked();
  store.needed_whole = {"a"};
  CHECK(answer(op) == Handled::kDone);
  const uint64_t again = take_one(outbox.to_nodes[1], MessageKind::kCompare).id;
  store.needed_whole.clear();
  CHECK(answer(op) == Handled::kDone);
  CHECK(outbox.to_links[kLink].empty());
  CHECK(fetcher.handle_answer(now, 1, again, state) == Handled::kDone);
  CHECK(take_one(outbox.to_links[kLink], MessageKind::kHeld).as<Held>().held);
}

}  // namespace
}  // namespace dyno::key_fetcher_test
