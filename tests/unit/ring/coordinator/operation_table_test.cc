// SPDX-License-Identifier: Apache-2.0
//
// The limits, timers and withdrawals of a lane's operations.
#include "ring/coordinator/operation_table.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::operation_table_test {
namespace {

TEST_CASE("operations and held replies fill the table") {
  CoordinatorParts parts({.requests_max = 2, .request_bytes_max = 10});
  OperationTable& table = parts.operations;
  Operation& op = parts.add("a=1");
  CHECK((table.bytes() == 4 && !table.is_full()));
  table.note_reply_held(1);
  CHECK(table.is_full());
  table.note_reply_given(1);
  CHECK(!table.is_full());
  table.charge(op, 7);
  CHECK(table.is_full());
  table.erase(op);
  CHECK((table.bytes() == 0 && table.unanswered() == 0));
}

TEST_CASE_FIXTURE(CoordinatorParts, "only what may run twice is woken before its deadline") {
  Operation& write = add("a=1");
  CHECK(operations.next_timer_us() == now.mono_us + kTimeoutUs);
  const Operation& read = add("a?");
  CHECK(operations.next_timer_us() == now.mono_us + kTimeoutUs / 4);
  CHECK(operations.take_timer() == &read);
  operations.erase(write);
  CHECK(operations.take_timer() == &read);
  CHECK(operations.next_timer_us() == kNever);
}

TEST_CASE_FIXTURE(CoordinatorParts, "a request is withdrawn once, and only if it allows that") {
  Request pop = request("a=1");
  pop.is_withdrawable = true;
  const Operation& op = operations.add(now, pop, {false, kLink, 5});
  CHECK(operations.withdraw(add("b=1").requester) == nullptr);
  CHECK(operations.withdraw_one_of(kLink - 1) == nullptr);
  CHECK(operations.withdraw_one_of(kLink) == &op);
  CHECK(op.is_withdrawn);
  CHECK(operations.withdraw(op.requester) == nullptr);
}

}  // namespace
}  // namespace dyno::operation_table_test
