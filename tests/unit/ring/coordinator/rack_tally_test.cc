// SPDX-License-Identifier: Apache-2.0
//
// When a rack counts for an operation, and when it no longer does.
#include "ring/coordinator/rack_tally.h"

#include <doctest/doctest.h>

#include "tests/support/coordinator_parts.h"

namespace dyno::rack_tally_test {
namespace {

struct Tally : CoordinatorParts {
  void begin() {
    tally.begin(replicas, Level::kDcQuorum);
    tally.expect_owners(replicas, std::vector<Token>{1, 2}, /*write=*/false);
  }

  RackTally tally;
};

TEST_CASE_FIXTURE(Tally, "an answer counts if it was asked for, and as long as its link lasts") {
  begin();
  CHECK(tally.owed().size() == 2);
  CHECK(!tally.note_answer(1));
  tally.note_asked(replicas.rack_of(1));
  REQUIRE(tally.note_answer(1));
  CHECK(!tally.quorum().reached());
  tally.count(1);
  CHECK(tally.quorum().reached());
  CHECK(!tally.revoke(replicas.rack_of(2), 2));
  CHECK(tally.revoke(replicas.rack_of(1), 1));
  CHECK((!tally.quorum().reached() && tally.quorum().possible()));
}

TEST_CASE_FIXTURE(Tally, "a rack that cannot take part has failed from the start") {
  set_state(1, NodeState::kLoading);
  begin();
  CHECK(tally.quorum().possible());
  CHECK(!tally.fail(0));
  CHECK(tally.fail(2));
  CHECK(!tally.quorum().possible());
}

}  // namespace
}  // namespace dyno::rack_tally_test
