// SPDX-License-Identifier: Apache-2.0
//
// How much a lane sends to another datacenter in a turn, and how that is counted.
#include "ring/links/wan_scheduler.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::wan_scheduler_test {
namespace {

constexpr size_t kFrameBytes = 1000;

// Node 2 sends to the two nodes of the other datacenter, one frame in each burst.
struct Example : LaneParts {
  Example() : LaneParts(2, {.compresses_wan = false, .wan_bytes_per_second = 10'000}) {
    for (const NodeIndex node : {0, 1}) REQUIRE(streams.to(node)->link_up(0));
    wan.handle_timeout(now);
  }
  // Returns the nodes that were sent something.
  std::vector<NodeIndex> turn() {
    wan.fill();
    std::vector<NodeIndex> nodes;
    for (auto& [node, bytes] : std::exchange(outbox.to_nodes, {})) {
      wan.pack(node, true, &bytes);
      if (!bytes.empty()) nodes.push_back(node);
    }
    wan.settle([](NodeIndex) { return true; });
    return nodes;
  }

  Gateways gateways{topology, 2, 0, 1, options.stream, streams};
  WanScheduler wan{context, streams, gateways};
};

TEST_CASE_FIXTURE(Example, "streams to one datacenter share its budget, and take turns") {
  for (int i = 0; i < 4; ++i) publish(std::string(kFrameBytes, 'x'));
  CHECK(wan.next_timeout() == kNever);
  for (const NodeIndex expected : {0, 1, 0}) {
    CHECK(turn() == std::vector<NodeIndex>{expected});
    REQUIRE(wan.next_timeout() != kNever);
    now.mono_us = wan.next_timeout();
    wan.handle_timeout(now);
  }
  CHECK(turn().size() == 1);
  CHECK(turn().empty());
  CHECK(wan.counts().waits == 6);
}

TEST_CASE_FIXTURE(Example, "bytes are compressed only once the other side can restore them") {
  options.compresses_wan = true;
  std::string whole;
  const std::string text(kFrameBytes, 'x');
  Published published{false, "channel", text};
  write_message(MessageKind::kPublished, 0, published, &whole);
  std::string early = whole;
  std::string late = whole;
  wan.pack(0, /*is_welcomed=*/false, &early);
  wan.pack(0, /*is_welcomed=*/true, &late);
  wan.settle([](NodeIndex) { return true; });
  CHECK(early == whole);
  CHECK(late.size() < whole.size());
  CHECK(wan.counts().bytes_whole == 2 * whole.size());
  CHECK(wan.counts().bytes == whole.size() + late.size());
}

}  // namespace
}  // namespace dyno::wan_scheduler_test
