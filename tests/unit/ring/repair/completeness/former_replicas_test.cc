// SPDX-License-Identifier: Apache-2.0
//
// What a directory remembers of the replicas that a list has left out.
#include "ring/repair/completeness/former_replicas.h"

#include <doctest/doctest.h>

namespace dyno::former_replicas_test {
namespace {

// One rack for each letter. The node is the one of "z", so that its number changes.
Topology racks(std::string_view others) {
  std::vector<NodeSpec> specs{{"dc", "z", {0}, "h", 1}};
  for (const char name : others)
    specs.push_back({"dc", {name}, {0}, "h", static_cast<uint16_t>(name)});
  Topology topology;
  REQUIRE(Topology::make(specs, &topology).empty());
  return topology;
}

struct Directory {
  // The clock is 5 ahead of what is known.
  std::vector<Gap> start(std::string_view others, Stamp known, GapList gaps = {}) {
    FormerReplicas replicas;
    REQUIRE(replicas.read(text));
    const auto self = static_cast<NodeIndex>(others.size());
    alone_since = replicas.alone_since(racks(others), self);
    replicas.start(racks(others), self, {known, known + 5}, &gaps);
    text = replicas.text();
    return gaps.gaps;
  }

  std::string text;
  Stamp alone_since = 0;
};

TEST_CASE_FIXTURE(Directory, "only a replica that returns to the list leaves a gap") {
  CHECK(start("a", 0).empty());
  CHECK(start("ab", 100).empty());
  CHECK(start("a", 200).empty());
  CHECK(start("a", 300).empty());
  CHECK(text == "dc:a:0 0 0\ndc:b:0 200 205\n");
  CHECK(start("ab", 400) == std::vector<Gap>{{1, 200, Gap::kEndless}});
  CHECK(alone_since == 0);
  CHECK(start("ab", 500).empty());
}

TEST_CASE_FIXTURE(Directory, "a gap that the shorter list could not name is not forgotten") {
  start("ab", 0);
  start("a", 200, {{{1, 50, 60}}});
  CHECK(start("ab", 200) == std::vector<Gap>{{1, 50, Gap::kEndless}});
}

TEST_CASE_FIXTURE(Directory, "the time without replicas matters when one of them is back") {
  start("ab", 0);
  start("", 100);
  SUBCASE("in the same ring") {
    CHECK(start("ab", 100).empty());
    CHECK(alone_since == 105);
  }
  SUBCASE("in another") {
    start("c", 100);
    CHECK(alone_since == 0);
  }
}

TEST_CASE("a malformed text is refused") {
  CHECK_FALSE(FormerReplicas().read("dc:a:0 7\n"));
}

}  // namespace
}  // namespace dyno::former_replicas_test
