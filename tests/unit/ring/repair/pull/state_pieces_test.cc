// SPDX-License-Identifier: Apache-2.0
//
// Which pieces fit together, and what the next question says of them.
#include "ring/repair/pull/state_pieces.h"

#include <doctest/doctest.h>

#include "protocol/compression.h"
#include "tests/support/pull_parts.h"

namespace dyno::state_pieces_test {
namespace {

struct Example {
  bool take(StatePiece piece, std::string_view bytes) {
    return pieces.take({0, bytes, extension_of(kPieceTag, piece)}, /*asked_us=*/100);
  }

  StatePieces pieces;
};

TEST_CASE_FIXTURE(Example, "pieces of one state are joined, and the last may come again") {
  REQUIRE(take({7, 0, 6}, "abc"));
  CHECK(!pieces.has_all());
  CHECK(!take({8, 3, 6}, "def"));
  CHECK(!take({7, 4, 6}, "ef"));
  CHECK(!take({7, 3, 6}, "defg"));
  CHECK(take({7, 3, 6}, "def"));
  CHECK(take({7, 3, 6}, "def"));
  CHECK(pieces.has_all());
  CHECK(pieces.bytes() == "abcdef");
}

TEST_CASE_FIXTURE(Example, "another first piece, or an answer without one, ends the old state") {
  REQUIRE(take({7, 0, 6}, "abc"));
  REQUIRE(take({8, 0, 4}, "xy"));
  CHECK(pieces.bytes() == "xy");
  REQUIRE(pieces.take({1, "whole"}, 0));
  CHECK(!pieces.is_begun());
}

TEST_CASE_FIXTURE(Example, "the peer has to confirm a state unless its first piece is recent") {
  REQUIRE(take({7, 0, 6}, "abc"));
  for (const int64_t now_us : {599, 600}) {
    std::string extensions;
    pieces.ask({now_us, 0}, /*answer_max_us=*/1000, &extensions);
    CHECK(extension_in<StatePiece>(extensions, kPieceTag).offset == 3);
    CHECK(extension_in<Recent>(extensions, kRecentTag).is_recent == (now_us < 600));
    CHECK(pieces.is_unconfirmed() == (now_us < 600));
  }
}

TEST_CASE_FIXTURE(Example, "a difference completes the state, unless it would give too much") {
  REQUIRE(take({7, 0, 6}, "abc"));
  const auto change_to = [&](std::string_view state) {
    const std::string extensions = extension_of(kDifferenceTag, Difference{state.size()});
    return pieces.take({1, difference_from("abc", state), extensions}, 0);
  };
  CHECK(!change_to("abcdefghijklm"));
  REQUIRE(change_to("abcXdef"));
  CHECK(pieces.has_all());
  CHECK(pieces.bytes() == "abcXdef");
}

}  // namespace
}  // namespace dyno::state_pieces_test
