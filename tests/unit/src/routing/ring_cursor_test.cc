// SPDX-License-Identifier: Apache-2.0
//
// The cursor of a SCAN over several nodes.
#include "src/routing/ring_cursor.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/routing/merged_replies.h"
#include "tests/support/engine_client.h"

namespace dyno::ring_cursor_test {

namespace {

constexpr uint64_t kSecondNode = uint64_t{2} << kNodeCursorBits;

// Nodes 0 and 1 share a rack; node 2 has one to itself.
Topology make_topology() {
  Topology topology;
  const std::vector<NodeSpec> specs = {
      {"dc", "r0", {0}, "h", 1}, {"dc", "r0", {1000}, "h", 2}, {"dc", "r1", {0}, "h", 3}};
  REQUIRE(Topology::make(specs, &topology).empty());
  return topology;
}

std::string page(uint64_t cursor) {
  return "*2\r\n" + bulk_reply(std::to_string(cursor)) + "*1\r\n$1\r\nk\r\n";
}

}  // namespace

TEST_CASE("a cursor names its node, then the next one, and ends with the last") {
  const Topology topology = make_topology();
  CHECK(with_ring_cursor(page(7), topology, 0) == page((uint64_t{1} << kNodeCursorBits) + 7));
  CHECK(with_ring_cursor(page(0), topology, 0) == page(kSecondNode));
  CHECK(with_ring_cursor(page(0), topology, 1) == page(0));
  CHECK(!is_cursor_of_whole_rack(topology, kSecondNode));
  CHECK(!is_cursor_of_retired(topology, kSecondNode));
}

TEST_CASE("a node that is alone in its rack keeps its own cursors") {
  const Topology topology = make_topology();
  CHECK(with_ring_cursor(page(7), topology, 2) == page(7));
  CHECK(is_cursor_of_whole_rack(topology, 7));
}

TEST_CASE("an error of SCAN passes, and a page without a cursor becomes one") {
  const Topology topology = make_topology();
  CHECK(with_ring_cursor("-ERR syntax\r\n", topology, 0) == "-ERR syntax\r\n");
  CHECK(with_ring_cursor("*2\r\n$1\r\nx\r\n*0\r\n", topology, 0) == kNotUnderstood);
}

}  // namespace dyno::ring_cursor_test
