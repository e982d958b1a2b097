// SPDX-License-Identifier: Apache-2.0
//
// Who has the loop after a command: its own thread, or one that took over.
#include "src/network/loop/command_turn.h"

#include <doctest/doctest.h>

#include <vector>

namespace dyno::command_turn_test {

using End = CommandTurn::End;

TEST_CASE("a short command that waits for nothing cannot be taken over") {
  CommandTurn turn;
  CHECK(turn.run(nullptr, /*is_short=*/true, [&] { CHECK(turn.number() % 2 == 0); }) ==
        End::kBrief);
}

TEST_CASE("a takeover comes too late once the command is over") {
  CommandTurn turn;
  uint64_t seen = 0;
  CHECK(turn.run(nullptr, /*is_short=*/false, [&] { seen = turn.number(); }) == End::kKept);
  CHECK(seen % 2 == 1);
  const auto next = [&] { CHECK(!turn.take_over(seen)); };
  CHECK(turn.run(nullptr, /*is_short=*/false, next) == End::kKept);
}

TEST_CASE("only one thread takes over, and the command's thread learns of it") {
  CommandTurn turn;
  const End end = turn.run(nullptr, /*is_short=*/false, [&] {
    const uint64_t seen = turn.number();
    CHECK(turn.take_over(seen));
    CHECK(!turn.take_over(seen));
    CHECK(turn.run(nullptr, /*is_short=*/false, [] {}) == End::kKept);
  });
  CHECK(end == End::kTakenOver);
}

TEST_CASE("only commands on one key count as short") {
  using Words = std::vector<std::string_view>;
  CHECK(CommandTurn::is_short(Words{"GET", "k"}));
  CHECK(CommandTurn::is_short(Words{"set", "k", "v"}));
  CHECK(!CommandTurn::is_short(Words{"DEL", "a", "b"}));
  CHECK(!CommandTurn::is_short(Words{"KEYS", "*"}));
}

}  // namespace dyno::command_turn_test
