// SPDX-License-Identifier: Apache-2.0
//
// What a node answers to a peer that pulls from it.
#include "ring/repair/pull/pull_responder.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/pull_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::pull_responder_test {
namespace {

const Token kHash = token_of("key", 0);

struct Example : PullParts {
  Example() { store.registers["key"] = {256, "0123456789"}; }
  // Returns the piece that follows those that the peer has.
  StatePiece pull(StatePiece had) {
    const std::string extensions = extension_of(kPieceTag, had);
    bytes.clear();
    REQUIRE(responder.answer(now, 1, {slot_of(kHash), 0, UINT32_MAX, {kHash}, 0, extensions},
                             &answer, &bytes));
    return extension_in<StatePiece>(answer.extensions, kPieceTag);
  }

  RegisterStore store{1};
  PullResponder responder{options, store, next_id};
  PullAnswer answer;
  std::string bytes;
};

TEST_CASE("Sums over more slots than there are are refused") {
  Ranges ranges;
  for (uint32_t i = 0; i < 2; ++i) ranges.ranges.push_back({0, 0xffffffff, 0, 0, 0, 0});
  CHECK(!PullResponder::may_be_asked(ranges));
  ranges.ranges = {{2, 1, 0, 0, 0, 0}};
  CHECK(!PullResponder::may_be_asked(ranges));
  ranges.ranges = {{1, 2, 0, 0, 0, 0}};
  CHECK(PullResponder::may_be_asked(ranges));
}

TEST_CASE_FIXTURE(Example, "tombstones make a difference only if the question says so" *
                               Finds{PlantedFault::kLiveDigestsOnly}) {
  Ranges ranges{false, {{kHash, kHash, 256, 0, 0, 0}, {kHash, kHash, 256, 0, 1, 0}}};
  CHECK(responder.answer(ranges, {}).differ == std::vector<uint16_t>{1});
  ranges.live_only = true;
  CHECK(responder.answer(ranges, {}).differ.empty());
}

TEST_CASE_FIXTURE(Example, "a pull of a value that is on disk is not answered yet") {
  store.away = {"key"};
  CHECK(!responder.answer(now, 1, {slot_of(kHash), 0, UINT32_MAX, {kHash}}, &answer, &bytes));
  CHECK(responder.answers_to(1) == 0);
  store.away.clear();
  CHECK(pull({}).size == 0);
  CHECK(answer.states == "key=0123456789@256;");
  CHECK(responder.answers_to(1) == 1);
}

TEST_CASE_FIXTURE(Example, "a large state is kept for its further pieces, but not for ever") {
  options.piece_bytes = 6;
  const StatePiece first = pull({});
  CHECK((answer.states == "key=01" && answer.next_skip == 0));
  store.registers["key"] = {512, "abcdefghij"};
  CHECK(pull({first.state, 6, first.size}).state == first.state);
  CHECK(answer.states == "234567");
  now.mono_us += 2 * options.age.answer_max_us + 1;
  responder.handle_timeout(now);
  CHECK(pull({first.state, 12, first.size}).state != first.state);
  CHECK(answer.states == "key=ab");
}

}  // namespace
}  // namespace dyno::pull_responder_test
