// SPDX-License-Identifier: Apache-2.0
//
// Who gets a lock, who waits and who gives way, and how locks end.
#include "ring/transactions/lock_table.h"

#include <doctest/doctest.h>

namespace dyno::lock_table_test {
namespace {

using Verb = LockOrder::Verb;
constexpr int64_t kTimeoutUs = 1'000'000;

struct Fixture {
  // The number of a transaction is also its age.
  std::optional<LockVerdict> ask(uint64_t number, LockOrder order,
                                 std::vector<Token> tokens = {7}) {
    order.id = {1, number};
    order.age = number;
    order.timeout_us = kTimeoutUs;
    std::vector<RequestKey> keys;
    keys.reserve(tokens.size());
    for (const Token token : tokens) keys.push_back({0, "key", token});
    std::string context = with_lock_order(order, "facts");
    const LockOrder sent = take_lock_order(&context).value();
    REQUIRE(context == "facts");
    return table.admit(now_us, sent, keys, &context, &commands);
  }
  bool holds_up(bool writes) {
    const Token token = 7;
    return table.holds_up({&token, 1}, writes);
  }

  const LockOrder read{};
  const LockOrder write{.is_exclusive = true};
  const LockOrder patient{.is_exclusive = true, .is_patient = true};
  const LockOrder prepare{.is_exclusive = true, .prepares = true, .others = {{3, {0, "far", 9}}}};
  const LockOrder release{.verb = Verb::kRelease};
  int64_t now_us = 0;
  std::string commands;
  LockTable table;
};

TEST_CASE_FIXTURE(Fixture, "the older waits, the younger gives way, and readers share") {
  CHECK(ask(5, read) == LockVerdict::kDone);
  CHECK(ask(6, read) == LockVerdict::kDone);
  CHECK(ask(7, write, {7, 8}) == LockVerdict::kBusy);
  CHECK_FALSE(table.is_locked(8));
  CHECK(ask(4, write) == std::nullopt);
  CHECK(ask(8, read) == LockVerdict::kBusy);
  CHECK(ask(9, patient) == std::nullopt);
  const uint64_t epoch = table.epoch();
  (void)ask(5, release);
  (void)ask(6, release);
  CHECK(table.epoch() > epoch);
  CHECK(ask(9, patient) == std::nullopt);
  CHECK(ask(4, write) == LockVerdict::kDone);
}

TEST_CASE_FIXTURE(Fixture, "a command that was held up goes before later locks") {
  CHECK(ask(1, read) == LockVerdict::kDone);
  CHECK_FALSE(holds_up(/*writes=*/false));
  CHECK(holds_up(/*writes=*/true));
  CHECK(ask(2, read) == LockVerdict::kBusy);
  (void)ask(1, release);
  CHECK(ask(3, patient) == std::nullopt);
  SUBCASE("until it has run") {
    CHECK_FALSE(holds_up(/*writes=*/true));
  }
  SUBCASE("or has stayed away") {
    CHECK(table.handle_timeout(now_us = table.next_timeout()).empty());
  }
  CHECK(ask(3, patient) == LockVerdict::kDone);
}

TEST_CASE_FIXTURE(Fixture, "those that wait for all locks learn when the last has gone") {
  CHECK(ask(1, write) == LockVerdict::kDone);
  CHECK(holds_up(/*writes=*/true));
  (void)ask(1, release);
  REQUIRE(table.is_active());
  const uint64_t epoch = table.epoch();
  CHECK_FALSE(holds_up(/*writes=*/true));
  CHECK_FALSE(table.is_active());
  CHECK(table.epoch() > epoch);
}

TEST_CASE_FIXTURE(Fixture, "a lock on the whole node meets every other") {
  CHECK(ask(2, write) == LockVerdict::kDone);
  CHECK(ask(3, {.is_whole = true}, {99}) == LockVerdict::kBusy);
  CHECK(ask(2, {.is_whole = true}, {99}) == LockVerdict::kDone);
  CHECK(ask(4, write, {50}) == LockVerdict::kBusy);
  CHECK(ask(5, read, {50}) == LockVerdict::kDone);
}

TEST_CASE_FIXTURE(Fixture, "locks last while they are renewed, and are not granted anew") {
  CHECK(ask(1, write) == LockVerdict::kDone);
  CHECK(table.holds_any(std::vector<TokenRange>{{0, 3}, {7, 7}}));
  CHECK_FALSE(table.holds_any(std::vector<TokenRange>{{0, 6}, {8, 100}}));
  now_us = kTimeoutUs - 1;
  CHECK(ask(1, {.verb = Verb::kRenew}) == LockVerdict::kDone);
  (void)table.handle_timeout(now_us += kTimeoutUs - 1);
  CHECK(ask(1, {.verb = Verb::kStep}, {8}) == LockVerdict::kGone);
  CHECK(table.is_locked(7));
  (void)table.handle_timeout(++now_us);
  CHECK_FALSE(table.is_active());
  CHECK(ask(1, write) == LockVerdict::kGone);
}

TEST_CASE_FIXTURE(Fixture, "a commit gets what was prepared, once") {
  commands = "prepared";
  CHECK(ask(1, prepare) == LockVerdict::kDone);
  commands.clear();
  CHECK(ask(1, {.verb = Verb::kCommit}) == LockVerdict::kDone);
  CHECK(commands == "prepared");
  CHECK(ask(1, {.verb = Verb::kResolve}) == LockVerdict::kCommitted);
  table.committed(now_us, {1, 1});
  CHECK_FALSE(table.is_active());
  CHECK(ask(1, {.verb = Verb::kAsk}) == LockVerdict::kCommitted);
}

TEST_CASE_FIXTURE(Fixture, "an owner that has said no refuses the coordinator") {
  CHECK(ask(2, {.verb = Verb::kAsk}) == LockVerdict::kGone);
  CHECK(ask(2, prepare) == LockVerdict::kGone);
  CHECK(ask(1, prepare) == LockVerdict::kDone);
  CHECK(ask(1, {.verb = Verb::kAsk}) == LockVerdict::kGone);
  CHECK(ask(1, {.verb = Verb::kCommit}) == LockVerdict::kGone);
  const std::vector<Doubt> doubts = table.handle_timeout(now_us);
  REQUIRE(doubts.size() == 1);
  CHECK(doubts[0].order.others.at(0).key.name == "far");
  CHECK(ask(1, {.verb = Verb::kResolve}) == LockVerdict::kDone);
}

TEST_CASE("malformed orders and verdicts are refused") {
  const std::string whole = with_lock_order({.timeout_us = 1}, {});
  for (size_t size = 1; size < whole.size(); ++size) {
    std::string cut = whole.substr(0, size);
    CHECK_FALSE(take_lock_order(&cut));
  }
  CHECK(read_verdict("+OK\r\n").verdict == LockVerdict::kUnknown);
  CHECK(read_verdict("-TRYAGAIN a\r\n-TRYAGAIN a\r\n").bytes == "-TRYAGAIN a\r\n");
}

}  // namespace
}  // namespace dyno::lock_table_test
