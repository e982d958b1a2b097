// SPDX-License-Identifier: Apache-2.0
//
// What a node answers when another compares versions with it.
#include "ring/coordinator/compare_responder.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::compare_responder_test {
namespace {

struct Asked : CoordinatorParts {
  Asked() { store.registers = {{"a", {500, "1"}}, {"b", {600, "2"}}}; }

  Handled ask(int64_t waited_us = 0) {
    return responder.handle_compare(kLink, 1, 9, question, waited_us);
  }
  CompareAnswer answer() {
    message = take_one(outbox.to_links[kLink], MessageKind::kCompareAnswer);
    return message.as<CompareAnswer>();
  }

  SharedLogs logs{1, /*is_durable=*/false};
  HeldExports exports{logs, 0, outbox};
  CompareResponder responder{replicas, store, exports, counts};
  Compare question{false, {{{0, "a"}, 500, 0}, {{0, "b"}, 1, 0}}};
  Message message;
};

TEST_CASE_FIXTURE(Asked, "states are sent only for keys that differ") {
  REQUIRE(ask() == Handled::kDone);
  const CompareAnswer got = answer();
  REQUIRE(got.keys.size() == 2);
  CHECK(got.keys[0].state.empty());
  CHECK((got.keys[1].low == 600 && got.keys[1].state == "b=2@600;"));
}

TEST_CASE_FIXTURE(Asked, "a node that is loading answers without keys") {
  set_state(0, NodeState::kLoading);
  REQUIRE(ask() == Handled::kDone);
  CHECK(answer().keys.empty());
}

TEST_CASE_FIXTURE(Asked, "several values from disk are waited for only so long") {
  store.away = {"b"};
  CHECK(ask(CompareResponder::kValuesUs) == Handled::kNotYet);
  question.keys[0].low = 1;
  CHECK(ask(CompareResponder::kValuesUs - 1) == Handled::kNotYet);
  REQUIRE(ask(CompareResponder::kValuesUs) == Handled::kDone);
  CHECK((answer().keys.empty() && counts.declined == 1));
}

}  // namespace
}  // namespace dyno::compare_responder_test
