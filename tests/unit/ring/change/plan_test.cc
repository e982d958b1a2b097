// SPDX-License-Identifier: Apache-2.0
//
// The words and the id of an operator's plan.
#include "ring/change/plan.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "protocol/words.h"

namespace dyno::plan_test {

namespace {

// Nodes 0 to 2 are r0 of a, node 3 is r1 of a, and node 4 is r0 of b.
struct Rig {
  Rig() {
    Topology topology;
    const std::vector<NodeSpec> specs = {{"a", "r0", {0}, "h", 1},
                                         {"a", "r0", {1000}, "h", 2},
                                         {"a", "r0", {2000}, "h", 3},
                                         {"a", "r1", {0}, "h", 4},
                                         {"b", "r0", {0}, "h", 5}};
    REQUIRE(Topology::make(specs, &topology).empty());
    document = topology.document();
    facts = {std::vector<bool>(5, true), std::vector<MemoryUse>(5), topology.addresses()};
  }

  [[nodiscard]] MemberPlan read(std::string_view line) const {
    return read_plan(plain_words(line), document, facts);
  }
  [[nodiscard]] std::string id_of(std::string_view line) const {
    const MemberEdit edit = read(line).edit;
    RingDocument edited = document;
    REQUIRE(apply_edit(edit, facts, &edited).reason.empty());
    return plan_id(edit, edited);
  }
  [[nodiscard]] MemberPlan commit(std::string_view id) const {
    return plan_of_id(id, /*is_forced=*/false, document, facts);
  }

  RingDocument document;
  MemberFacts facts;
};

using Nodes = std::vector<uint16_t>;

}  // namespace

TEST_CASE_FIXTURE(Rig, "actions take nodes, racks and data centers") {
  const MemberPlan plan = read("leave h:2 NODE a:r0:0 dc b REMOVE RACK r1 rebalance");
  CHECK(plan.error.empty());
  CHECK(plan.edit.leave == Nodes{0, 1, 4});
  CHECK(plan.edit.remove == Nodes{3});
  CHECK(plan.edit.rebalance == std::vector<uint8_t>{1, 2, 3});
  CHECK(read("ADD RACK a:r0").edit.add == Nodes{0, 1, 2});
}

TEST_CASE_FIXTURE(Rig, "an error names the word, and what was expected") {
  CHECK(read("LEAVE RACK r0").error ==
        "'r0': several data centers have that rack: expected dc:rack");
  CHECK(read("LEAVE DC").error == "'DC': expected a name after it");
  CHECK(read("LEAVE h:1 REMOVE DC a").error == "'a': expected one action for the node h:1");
  CHECK(read("LEAVE ADD h:1").error.starts_with("'LEAVE': expected a node"));
}

TEST_CASE_FIXTURE(Rig, "an id has the edit, and holds until the layout changes") {
  const std::string id = id_of("LEAVE h:1 h:2 DC b");
  CHECK(id.ends_with("-l0.1-l4"));
  CHECK(commit(id).error.empty());
  CHECK(commit(id).edit.leave == Nodes{0, 1, 4});
  CHECK(commit(id.substr(0, id.size() - 3)).error.starts_with("the layout has changed"));
  document.members[1].tokens = {1500};
  CHECK(commit(id).error.starts_with("the layout has changed"));
}

TEST_CASE_FIXTURE(Rig, "other texts are no ids") {
  for (const char* id : {"", "12345678", "12345678-x1", "12345678-l", "12345678-l2.1",
                         "12345678-l0.99999", "123-l1", "12345678-l9"}) {
    CHECK(commit(id).error.find("expected") != std::string::npos);
  }
}

}  // namespace dyno::plan_test
