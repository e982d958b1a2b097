// SPDX-License-Identifier: Apache-2.0
//
// Which extensions of a heartbeat reach the receiver, and which it refuses.
#include "ring/membership/full_heartbeat.h"

#include <doctest/doctest.h>

#include "ring/core/topology.h"

namespace dyno::full_heartbeat_test {
namespace {

struct Example {
  Example() {
    sent.head.number = 1;
    sent.missing.nodes = {2};
    sent.horizons.nodes = {{0, 3}, {1, 4}};
    sent.birth.stamp = 5;
    sent.until.stamp = 6;
    sent.known.stamp = 7;
    sent.gaps.gaps = {{2, 8, 9}};
    sent.levels.write = 10;
  }
  bool carry(MessageKind kind, bool is_near) {
    sent.write(kind, 0, is_near, &bytes);
    return got.read(std::string_view(bytes).substr(kMessageHeadBytes));
  }

  FullHeartbeat sent;
  std::string bytes;
  FullHeartbeat got;
};

TEST_CASE("an answer to a near replica has everything") {
  Example link;
  REQUIRE(link.carry(MessageKind::kHeartbeatAnswer, /*is_near=*/true));
  CHECK(link.got.head.number == 1);
  CHECK(link.got.missing.nodes == link.sent.missing.nodes);
  CHECK(link.got.horizons.nodes.size() == 2);
  CHECK(link.got.birth.stamp == 5);
  CHECK(link.got.until.stamp == 6);
  CHECK(link.got.known.stamp == 7);
  CHECK(link.got.gaps == link.sent.gaps);
  CHECK(link.got.levels.write == 10);
}

TEST_CASE("what the receiver does not use is left out") {
  Example link;
  link.sent.horizons.nodes.pop_back();
  REQUIRE(link.carry(MessageKind::kHeartbeat, /*is_near=*/false));
  CHECK(link.got.horizons.nodes.empty());
  CHECK(link.got.until.stamp == SoundUntil{}.stamp);
  CHECK(link.got.known.stamp == KnownNear{}.stamp);
}

TEST_CASE("lists that are longer than any ring are refused") {
  Example link;
  SUBCASE("missing") {
    link.sent.missing.nodes.resize(kNodesMax + 1);
  }
  SUBCASE("unreached") {
    link.sent.unreached.nodes.resize(kNodesMax + 1);
  }
  SUBCASE("cut off") {
    link.sent.cut_off.nodes.resize(kNodesMax + 1);
  }
  CHECK_FALSE(link.carry(MessageKind::kHeartbeat, /*is_near=*/false));
}

}  // namespace
}  // namespace dyno::full_heartbeat_test
