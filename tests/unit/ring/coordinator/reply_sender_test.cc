// SPDX-License-Identifier: Apache-2.0
//
// Which answers wait for the log.
#include "ring/coordinator/reply_sender.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::reply_sender_test {
namespace {

TEST_CASE_FIXTURE(CoordinatorParts, "a write is answered as done only when the log has it") {
  for (const Outcome outcome : {Outcome::kDone, Outcome::kUnknown}) {
    Operation& op = add("a=1");
    op.logged = 5;
    (void)op.conclude(outcome, "reply");
    replies.answer(op);
    operations.erase(op);
  }
  replies.send_logged();
  REQUIRE(outbox.answers.size() == 1);
  CHECK(outbox.answers.back().outcome == Outcome::kUnknown);
  CHECK((operations.unanswered() == 1 && operations.bytes() == 5));
  log.synced = 5;
  replies.send_logged();
  CHECK(
      (outbox.answers.back().outcome == Outcome::kDone && outbox.answers.back().bytes == "reply"));
  CHECK((operations.unanswered() == 0 && operations.bytes() == 0));
}

TEST_CASE_FIXTURE(CoordinatorParts,
                  "a confirmation waits for all that was merged, and a failing disk gives none") {
  log.appended = 3;
  *replies.once_logged(kLink) += "held";
  replies.send_logged();
  CHECK(outbox.to_links[kLink].empty());
  log.synced = 3;
  replies.send_logged();
  CHECK(outbox.to_links[kLink] == "held");
  CHECK(replies.can_confirm());
  log.fails = true;
  CHECK(!replies.can_confirm());
}

}  // namespace
}  // namespace dyno::reply_sender_test
