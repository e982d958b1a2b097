// SPDX-License-Identifier: Apache-2.0
//
// What each level means for each shape of a ring, and the names of levels.
#include "ring/coordinator/level_rules.h"

#include <doctest/doctest.h>

namespace dyno::level_rules_test {
namespace {

using enum Level;
using enum LevelRule::Place;

// For the first of some data centers with so many racks.
LevelRules rules_of(const std::vector<int>& dcs, bool may_leave_dc = false) {
  std::vector<NodeSpec> specs;
  for (size_t dc = 0; dc < dcs.size(); ++dc) {
    for (int rack = 0; rack < dcs[dc]; ++rack) {
      const auto port = static_cast<uint16_t>(specs.size() + 1);
      specs.push_back({"dc" + std::to_string(dc), "r" + std::to_string(rack), {0}, "h", port});
    }
  }
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  return {topology, 0, may_leave_dc};
}

TEST_CASE("with three racks the quorum levels run at the leader, and wait only for its log") {
  const LevelRules rules = rules_of({3});
  CHECK(rules.of(kDcOne).place == kNearest);
  CHECK((rules.of(kDcPrimary).place == kPrimary && !rules.of(kDcPrimary).is_quorum()));
  for (const Level level : {kDcQuorum, kDcSafeQuorum, kDcEachSafeQuorum, kDcPair}) {
    CHECK((rules.of(level).has_leader() && !rules.of(level).awaits_streams(true)));
  }
  CHECK(rules.by_default() == kDcQuorum);
}

TEST_CASE("with two racks the default runs at the primary, whose writes wait for the other") {
  const LevelRules rules = rules_of({2, 3});
  const LevelRule& usual = rules.of(rules.by_default());
  CHECK((usual.place == kPrimary && usual.awaits_streams(true) && !usual.awaits_streams(false)));
  CHECK(rules.of(kDcQuorum).has_leader());
}

TEST_CASE("one rack needs no leader, and no primary unless requests may leave its data center") {
  const LevelRules rules = rules_of({1});
  for (const Level level : {kDcPrimary, kDcQuorum, kDcEachSafeQuorum, kDcPair}) {
    CHECK((!rules.of(level).has_one_runner() && !rules.of(level).is_quorum()));
  }
  CHECK(rules.in_force(kDcPrimary) == kDcOne);
  CHECK(rules_of({1, 1}, /*may_leave_dc=*/true).in_force(kDcPrimary) == kDcPrimary);
}

TEST_CASE("only DC_EACH_SAFE_QUORUM waits for other data centers, and its reads do too") {
  for (const int racks : {1, 3}) {
    const LevelRules rules = rules_of({racks, 1});
    CHECK(rules.of(kDcEachSafeQuorum).awaits_streams(false));
    CHECK(!rules.of(kDcSafeQuorum).awaits_streams(true));
  }
}

TEST_CASE("the refusals without a quorum") {
  CHECK(refusal_without_quorum(kDcSafeQuorum, true, 1, 2).starts_with("-NOREPLICAS"));
  CHECK(refusal_without_quorum(kDcSafeQuorum, false, 1, 2) == kSafeQuorumError);
  CHECK(refusal_without_quorum(kDcQuorum, false, 1, 2) ==
        "-CLUSTERDOWN quorum unavailable, 1 of 2 answered\r\n");
}

TEST_CASE("the default of two racks lies between DC_PRIMARY and DC_QUORUM, and is shown as that") {
  CHECK(stronger(kDcPair, kDcPrimary) == kDcPair);
  CHECK(stronger(kDcPair, kDcQuorum) == kDcQuorum);
  CHECK(level_name(kDcPair) == "DC_QUORUM");
}

TEST_CASE("names of levels") {
  CHECK(level_name(Level::kDcSafeQuorum) == "DC_SAFE_QUORUM");
  CHECK(parse_level("dc_each_safe_quorum") == Level::kDcEachSafeQuorum);
  CHECK(parse_level("DC_One") == Level::kDcOne);
  CHECK_FALSE(parse_level("QUORUM"));
  CHECK_FALSE(parse_level(""));
}

}  // namespace
}  // namespace dyno::level_rules_test
