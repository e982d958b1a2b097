// SPDX-License-Identifier: Apache-2.0
//
// Which answers a pull takes for its own, and when they are late.
#include "ring/repair/pull/pull_questions.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"

namespace dyno::pull_questions_test {
namespace {

TEST_CASE_FIXTURE(PullParts, "answers count only in the order of their questions") {
  ListKeys list;
  questions.ask(now, MessageKind::kList, list);
  questions.ask(now, MessageKind::kList, list);
  const std::vector<Message> sent = take(outbox.to_nodes[1]);
  REQUIRE(sent.size() == 2);
  CHECK(!questions.is_next(MessageKind::kList, sent[1].id));
  CHECK(!questions.is_next(MessageKind::kPull, sent[0].id));
  CHECK(questions.is_next(MessageKind::kList, sent[0].id));
  questions.pop();
  CHECK(questions.is_next(MessageKind::kList, sent[1].id));

  PullQuestions later(1, 100, next_id, outbox);
  later.ask(now, MessageKind::kList, list);
  CHECK(!later.is_next(MessageKind::kList, sent[0].id));
}

TEST_CASE_FIXTURE(PullParts, "an answer is late after the most that a state may be old") {
  CHECK(!questions.is_late({options.age.answer_max_us + 7, 0}, 7));
  CHECK(questions.is_late({options.age.answer_max_us + 8, 0}, 7));
}

}  // namespace
}  // namespace dyno::pull_questions_test
