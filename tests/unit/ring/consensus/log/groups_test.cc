// SPDX-License-Identifier: Apache-2.0
//
// Which groups a layout has, and how they are found.
#include "ring/consensus/log/groups.h"

#include <doctest/doctest.h>

#include "tests/support/changing_ring.h"

namespace dyno::groups_test {
namespace {

constexpr Token kQuarter = Token{1} << 30;

TEST_CASE("each token is in one group, with its owner in every rack") {
  const Topology topology =
      ChangingRing({{0, 2 * kQuarter}, {kQuarter, 3 * kQuarter}, {0}}).topology();
  const Groups groups(topology);
  CHECK(groups.all().size() == 4);
  for (const Token start : {Token{0}, kQuarter, 2 * kQuarter, 3 * kQuarter}) {
    for (const Token token : {start - 1, start, start + 1}) {
      const Group& group = groups.all().at(groups.find(0, token));
      CHECK(group.members.size() == 3);
      for (const RackNumber rack : topology.dcs()[0].racks)
        CHECK(group.has(topology.owner(rack, token)));
      CHECK(std::ranges::count_if(groups.all(),
                                  [&](const Group& each) { return each.covers(token); }) == 1);
      CHECK(&groups.all().at(groups.find(group.id)) == &group);
    }
  }
  CHECK(groups.find(GroupId{7}) == Groups::kNone);
}

TEST_CASE("a move leaves the ids of other groups as they are") {
  const Topology topology = ChangingRing({{0, 2 * kQuarter}, {0}}).topology();
  const Groups before(topology);
  const auto has_same_id = [&](const Groups& after, Token token) {
    return before.find(after.all().at(after.find(0, token)).id) != Groups::kNone;
  };
  Layout layout = topology.document().layout();
  CHECK(has_same_id(Groups(topology, layout), kQuarter));
  const NodeIndex giver = topology.owner(1, kQuarter);
  layout[giver] = without(layout[giver], RangeSet{{kQuarter, kQuarter}});
  ChangingRing grown({{0, 2 * kQuarter}, {0}});
  const NodeIndex taker = grown.join("r1");
  layout.resize(taker + 1U);
  layout[taker] = {{kQuarter, kQuarter}};
  const Groups after(grown.topology(), layout);
  CHECK(after.all().size() == 3);
  CHECK(!has_same_id(after, kQuarter));
  CHECK(!has_same_id(after, kQuarter + 1));
  CHECK(has_same_id(after, 3 * kQuarter));
}

TEST_CASE("the id of a group is frozen, since it is on disks and links") {
  CHECK(Groups(ChangingRing({{0}, {0}, {0}}).topology()).all().front().id == 4133526398654631015U);
}

TEST_CASE("a quorum is a majority of the members") {
  for (const auto& [racks, quorum] :
       {std::pair<size_t, size_t>{1, 1}, {2, 2}, {3, 2}, {4, 3}, {5, 3}}) {
    const Topology topology = ChangingRing(std::vector<std::vector<Token>>(racks, {0})).topology();
    const size_t expected = quorum;
    CHECK(Groups(topology).all().front().quorum(topology) == expected);
  }
}

}  // namespace
}  // namespace dyno::groups_test
