// SPDX-License-Identifier: Apache-2.0
//
// What keeps a document from being proposed.
#include "ring/change/member_watch.h"

#include <doctest/doctest.h>

#include "protocol/link_messages.h"
#include "tests/support/changing_ring.h"
#include "tests/support/small_ring.h"

namespace dyno::member_watch_test {

TEST_CASE("no document is proposed while a voter is down") {
  ChangingRing ring({{0}, {0}});
  const Topology topology = ring.topology();
  Membership members(topology, 0, {1, 0}, {});
  AddressGossip addresses(topology, 0, {1, 0}, {});
  RegisterStore store(1);
  const OwnProgress own(topology, 0, 1, store, store, store);
  const MemberWatch watch(topology, 0, members, addresses, own);
  ring.join("r1");
  CHECK(watch.obstacle_to(ring.document)
            .ends_with("host:2 is down: start it, replace it, or REMOVE it"));

  members.detector.link_up({}, 1);
  Heartbeat answer = members.detector.heartbeat({}, 1);
  answer.state = static_cast<uint8_t>(NodeState::kNormal);
  members.detector.handle_answer({}, 1, answer);
  CHECK(watch.obstacle_to(ring.document) == "");
}

}  // namespace dyno::member_watch_test
