// SPDX-License-Identifier: Apache-2.0
//
// What a pull asks, and which answers it merges.
#include "ring/coordinator/key_comparer.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"
#include "tests/support/finds.h"

namespace dyno::key_comparer_test {
namespace {

struct Pulling : CoordinatorParts {
  Pulling() {
    store.registers["a"] = {400, "old"};
    op.become_pull();
    op.pull.source = 1;
    op.asked_us = now.mono_us;
    comparer.ask(op);
    question = take_one(outbox.to_nodes[1], MessageKind::kCompare);
  }

  KeyComparer comparer{replicas, operations, store, store, outbox, counts};
  Operation& op = add("a?");
  Message question;
  const CompareAnswer newer{{{500, 0, "a=new@500;"}}};
};

TEST_CASE_FIXTURE(Pulling, "it tells its source the versions here, and takes only its answer") {
  CHECK(question.as<Compare>().keys.at(0).low == 400);
  CHECK(comparer.asker_of(1, question.id) == &op);
  CHECK(comparer.asker_of(2, question.id) == nullptr);
  op.compare.has_asked_all = true;
  CHECK(comparer.asker_of(1, question.id) == nullptr);
}

TEST_CASE_FIXTURE(Pulling, "a state that differs is merged, once its value is in memory" *
                               Finds{PlantedFault::kStaleCompare}) {
  store.away = {"a"};
  CHECK(comparer.merge(now, op, newer) == Handled::kNotYet);
  store.away = {};
  CHECK(comparer.merge(now, op, newer) == Handled::kDone);
  CHECK(store.registers["a"].value == "new");
  CHECK(counts.states_merged == 1);
}

TEST_CASE_FIXTURE(Pulling, "answers that are late, or lack keys, are of no use") {
  CHECK(comparer.merge(now, op, {}) == Handled::kBroken);
  now.mono_us += options.age.answer_max_us + 1;
  CHECK(comparer.merge(now, op, newer) == Handled::kBroken);
  CHECK(store.registers["a"].value == "old");
}

// Its key is so large that it rather waits for the streams, which have brought all up to 450.
struct Awaiting : CoordinatorParts {
  struct LargeKeys : RegisterStore {
    LargeKeys() : RegisterStore(1) {}
    bool may_await(const RequestKey& /*key*/) override { return true; }
  };

  Awaiting() {
    REQUIRE(large.observe(900));
    receive_until(450);
    op.become_pull();
    op.pull.source = 1;
    op.asked_us = now.mono_us;
  }
  void receive_until(Stamp stamp) {
    view.received = stamp;
    replicas.set_view(std::make_shared<View>(view));
  }

  LargeKeys large;
  KeyComparer comparer{replicas, operations, large, large, outbox, counts};
  Operation& op = add("a?");
};

TEST_CASE_FIXTURE(Awaiting, "a postponed answer counts once the streams have brought what it had" *
                                Finds{PlantedFault::kNothingAwaited}) {
  Places places{{HistoryPlace{7, 3}.postponed(false)}};
  Latest latest{{500}};
  std::string extensions;
  append_extension(kPlacesTag, places, &extensions);
  append_extension(kAwaitTag, latest, &extensions);
  const CompareAnswer answer{{{500, 0, ""}}, extensions};
  CHECK(comparer.merge(now, op, answer) == Handled::kDone);
  CHECK(op.compare.later.size() == 1);
  receive_until(500);
  CHECK(comparer.merge(now, op, answer) == Handled::kDone);
  CHECK(op.compare.later.empty());
}

TEST_CASE_FIXTURE(Awaiting, "it does without only those writes that the streams have brought" *
                                Finds{PlantedFault::kClaimsAllWrites}) {
  op.pull.catches_up = true;
  comparer.ask(op);
  const Message question = take_one(outbox.to_nodes[1], MessageKind::kCompare);
  Received received;
  REQUIRE(read_extension(question.as<Compare>().extensions, kReceivedTag, &received));
  CHECK(received.since == 450);
}

}  // namespace
}  // namespace dyno::key_comparer_test
