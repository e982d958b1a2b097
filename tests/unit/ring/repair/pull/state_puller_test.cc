// SPDX-License-Identifier: Apache-2.0
//
// Which states a pull asks for, and what becomes of the answers.
#include "ring/repair/pull/state_puller.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::state_puller_test {
namespace {

using Merged = StatePuller::Merged;
using Brought = StatePuller::Brought;

struct Example : PullParts {
  Example() {
    puller.add({kAllTokens, 5, {}});
    puller.add({kAllTokens, 6, {1, 2, 3}});
    CHECK(ask() == std::vector<uint64_t>{1, 2, 3});
  }
  std::vector<uint64_t> ask() {
    puller.ask(now, throttle, questions);
    return asked().at(0).as<Pull>().hashes;
  }
  std::optional<Brought> take(const PullAnswer& answer) {
    REQUIRE(puller.merge(now, answer, questions) == Merged::kDone);
    return puller.advance(answer);
  }

  RegisterStore store{1};
  StatePuller puller{store, counts};
};

TEST_CASE_FIXTURE(Example, "the keys that an answer leaves out are asked for again") {
  CHECK(take({2, "a=1@256;b=2@256;"}) == Brought::kStates);
  CHECK(ask() == std::vector<uint64_t>{3});
  CHECK(take({1, "c=3@256;"}) == Brought::kStates);
  CHECK(puller.empty());
  CHECK(store.registers.size() == 3);
  CHECK(counts.keys_pulled == 3);
}

TEST_CASE("an answer that brings nothing, or more than was asked, is broken") {
  for (const uint32_t count : {0, 4}) CHECK(!Example().take({count, ""}));
}

TEST_CASE_FIXTURE(Example, "an answer that waits for the disk goes on where it stopped") {
  const PullAnswer answer{3, "a=1@256;b=2@256;"};
  store.away = {"b"};
  CHECK(puller.merge(now, answer, questions) == Merged::kNotYet);
  CHECK(store.registers.erase("a") == 1);
  store.away.clear();
  CHECK(take(answer) == Brought::kStates);
  CHECK((store.registers.contains("b") && !store.registers.contains("a")));
}

TEST_CASE_FIXTURE(Example, "a refused state is noted, and the others are merged") {
  store.refused_states = {"a"};
  CHECK(take({3, "a=1@256;b=2@256;"}) == Brought::kStates);
  CHECK(puller.lacks_states());
  CHECK(store.registers.contains("b"));
}

TEST_CASE_FIXTURE(Example, "a state in pieces is merged with its last one, if that is in time") {
  CHECK(take({0, "a=1@", extension_of(kPieceTag, StatePiece{7, 0, 8})}) == Brought::kPiece);
  CHECK(store.registers.empty());
  (void)ask();
  const std::string last = extension_of(kPieceTag, StatePiece{7, 4, 8});
  const Now late{options.age.answer_max_us + 1, 0};
  CHECK(puller.merge(late, {1, "256;", last}, questions) == Merged::kLate);
  CHECK(take({1, "256;", last}) == Brought::kLastPiece);
  CHECK(store.registers.at("a").value == "1");
}

}  // namespace
}  // namespace dyno::state_puller_test
