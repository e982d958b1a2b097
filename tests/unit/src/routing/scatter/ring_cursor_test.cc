// SPDX-License-Identifier: Apache-2.0
//
// The cursor of a SCAN over several nodes.
#include "src/routing/scatter/ring_cursor.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/routing/requests/merged_replies.h"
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

TEST_CASE("a scan by slots asks all owners of a split slot, and ends a page with the stretch") {
  const Topology topology = make_topology();
  constexpr uint64_t kSecondSlot = uint64_t{1} << 32;
  const ScanStretch split = stretch_at(topology, 1, 5);
  CHECK(split.owners == std::vector<NodeIndex>{0, 1});
  CHECK(split.end == kSecondSlot);
  const ScanStretch rest = stretch_at(topology, 1, kSecondSlot);
  CHECK(rest.owners == std::vector<NodeIndex>{1});
  CHECK(rest.end == kSlotCursorEnd);
  CHECK(stretch_at(topology, 1, kSecondNode + 7).begin == 0);
  CHECK(stretch_at(topology, 1, UINT64_MAX).begin == kSlotCursorEnd);
}

TEST_CASE("a joined page leaves the keys beyond its cursor to the next") {
  const Keyspace keyspace(0);
  const uint64_t slot = uint64_t{keyspace.hash("k").slot()} << 32;
  const uint64_t next_slot = slot + (uint64_t{1} << 32);
  const auto empty_page = [](uint64_t cursor) {
    return "*2\r\n" + bulk_reply(std::to_string(cursor)) + "*0\r\n";
  };
  CHECK(joined_page({page(0)}, kSlotCursorEnd, keyspace, 0) == page(0));
  CHECK(joined_page({page(0)}, next_slot, keyspace, 0) == page(next_slot));
  CHECK(joined_page({page(0), empty_page(slot)}, next_slot, keyspace, 0) == empty_page(slot));
  CHECK(joined_page({page(0), "-ERR no\r\n"}, next_slot, keyspace, 0) == "-ERR no\r\n");
}

}  // namespace dyno::ring_cursor_test
