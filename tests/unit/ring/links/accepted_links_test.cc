// SPDX-License-Identifier: Apache-2.0
//
// Which links of other nodes a lane keeps.
#include "ring/links/accepted_links.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::accepted_links_test {
namespace {

struct Example : LaneParts {
  Handling greet(LinkId id, uint32_t incarnation) {
    LaneParts peer(1);
    peer.identity.incarnation = incarnation;
    links.open(id, "h");
    return links.greet(id, {MessageKind::kHello, 0, 0, peer.hello().body}, /*is_repeated=*/false);
  }

  InboundStreams inbound{context, store, coordinator};
  AcceptedLinks links{context, handshake, inbound, coordinator};
};

TEST_CASE_FIXTURE(Example, "a lane of a peer has one link, the latest of its latest process") {
  REQUIRE(greet(10, 5).delivery == Delivery::kDone);
  (void)take_one(outbox.to_links[10], MessageKind::kWelcome);
  CHECK(notes<PeerSeen>().size() == 1);
  REQUIRE(greet(11, 5).delivery == Delivery::kDone);
  CHECK(links.find(10) == nullptr);
  CHECK(outbox.closes.at(0).reason == "replaced by a newer link");
  CHECK(greet(12, 4).delivery == Delivery::kEndsLink);
  CHECK(take_one(outbox.to_links[12], MessageKind::kRefusal).as<Refusal>().reason ==
        Handshake::kHasSuccessor);
  CHECK(links.find(11) != nullptr);
  seen->nodes[1].incarnation = 6;
  links.follow_states();
  CHECK((links.find(11) == nullptr && links.closed_count() == 2));
}

TEST_CASE_FIXTURE(Example,
                  "last words are sent on a link that this node closes, but not on a lost one") {
  for (const LinkId id : {10, 11}) {
    links.open(id, "h");
    outbox.to_links[id] = "bytes";
  }
  links.close(10, "why");
  links.closed(11);
  links.end_turn();
  CHECK((outbox.to_links.contains(10) && !outbox.to_links.contains(11)));
}

}  // namespace
}  // namespace dyno::accepted_links_test
