// SPDX-License-Identifier: Apache-2.0
//
// When a lane dials, and what it reports of its links.
#include "ring/links/own_links.h"

#include <doctest/doctest.h>

#include "tests/support/changing_ring.h"
#include "tests/support/lane_parts.h"

namespace dyno::own_links_test {
namespace {

struct Example : LaneParts {
  // Returns how often node 1 is dialed.
  size_t pass(int64_t us) {
    now.mono_us += us;
    links.handle_timeout(now);
    return std::erase_if(outbox.dials, [](const Outbox::Dial& dial) { return dial.node == 1; });
  }

  LinkEvents events;
  OwnLinks links{context, handshake, events};
};

TEST_CASE_FIXTURE(Example, "the pause between attempts doubles, until the node shows itself") {
  CHECK(pass(0) == 1);
  for (const int64_t factor : {1, 2, 4}) {
    links.closed(now, 1);
    CHECK(pass(factor * options.dial_again_first_us - 1) == 0);
    CHECK(pass(1) == 1);
  }
  links.closed(now, 1);
  links.note_alive(1);
  CHECK(pass(0) == 1);
  CHECK(events.text.empty());
}

TEST_CASE_FIXTURE(Example, "a peer that sends no welcome is reported, and then hung up on") {
  (void)pass(0);
  links.dialed(now, 1);
  (void)take_one(outbox.to_nodes[1], MessageKind::kHello);
  (void)pass(options.handshake_us / 2);
  CHECK(events.text == "mute1 ");
  (void)pass(options.handshake_us / 2);
  CHECK(outbox.hangups.at(0).second == "no welcome in time");
}

TEST_CASE_FIXTURE(Example, "a link that is up outlasts silence, but not its peer's successor") {
  (void)pass(0);
  links.dialed(now, 1);
  links.welcomed(1, {5, 0}, 1);
  CHECK((links.is_linked(1) && links.incarnation_of(1) == 5));
  seen->nodes[1].state = NodeState::kDown;
  (void)pass(0);
  (void)pass(1000 * kMicrosPerMs);
  CHECK((events.text == "silent1 " && links.is_up(1)));
  seen->nodes[1].incarnation = 6;
  links.follow_states(now);
  CHECK(events.text == "silent1 lost1 ");
  links.end_turn();
  CHECK(outbox.to_nodes.empty());
}

TEST_CASE_FIXTURE(LaneParts,
                  "a link on demand is dialed by its first message, which waits for it") {
  topology = ChangingRing({{0, 1000}}).topology();
  options.mesh.full_nodes_max = 1;
  LinkEvents events;
  OwnLinks links({topology, view, identity, options, /*number=*/1, outbox}, handshake, events);
  links.look_at_demand(now, {});
  links.handle_timeout(now);
  CHECK((events.text == "promised1 " && links.is_linked(1) && outbox.dials.empty()));
  outbox.to_nodes[1] = "request";
  links.end_turn();
  links.handle_timeout(now);
  CHECK((outbox.to_nodes.empty() && outbox.dials.size() == 1));
  SUBCASE("and is sent after the welcome") {
    links.dialed(now, 1);
    links.end_turn();
    (void)take_one(outbox.to_nodes[1], MessageKind::kHello);
    links.welcomed(1, {1, 0}, 1);
    CHECK(outbox.to_nodes[1] == "request");
  }
  SUBCASE("or never") {
    links.closed(now, 1);
    CHECK((events.text == "promised1 broken1 " && !links.is_linked(1)));
  }
}

}  // namespace
}  // namespace dyno::own_links_test
