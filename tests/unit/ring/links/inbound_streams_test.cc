// SPDX-License-Identifier: Apache-2.0
//
// What becomes of the frames that a lane receives, and what it answers.
#include "ring/links/inbound_streams.h"

#include <doctest/doctest.h>

#include "tests/support/finds.h"
#include "tests/support/lane_parts.h"

namespace dyno::inbound_streams_test {
namespace {

constexpr LinkId kLink = 10;

struct Example : LaneParts {
  Example() { CHECK(inbound.link_up(far, kLink) == 0); }
  Delivery deliver(const std::vector<StreamFrame>& frames) {
    return inbound.handle_batch(now, far, body_of(Batch{1, frames})).delivery;
  }
  uint64_t acknowledged() {
    inbound.acknowledge();
    return take_one(outbox.to_links[kLink], MessageKind::kAck).as<Ack>().through;
  }

  const StreamSource far{2, 0, {5, 0}};
  InboundStreams inbound{context, store, coordinator};
};

TEST_CASE_FIXTURE(Example, "a batch is merged as far as the turn and the disk allow") {
  const std::vector<StreamFrame> frames{{256, "a=1@256;"}, {256, "b=1@256;"}, {256, "c=1@256;"}};
  store.frames_left = 1;
  CHECK(deliver(frames) == Delivery::kAwaitsTurn);
  CHECK(acknowledged() == 1);
  store.frames_left = -1;
  store.away = {"c"};
  CHECK(deliver(frames) == Delivery::kAwaitsDisk);
  CHECK(acknowledged() == 2);
  store.away.clear();
  CHECK(deliver(frames) == Delivery::kDone);
  CHECK(acknowledged() == 3);
  CHECK(inbound.handle_batch(now, far, "x").reason == "a broken batch");
}

TEST_CASE_FIXTURE(Example, "a stream outlives its link, but not its process") {
  REQUIRE(deliver({{256, "a=1@256;"}}) == Delivery::kDone);
  inbound.link_down(far, kLink);
  CHECK(inbound.link_up(far, kLink + 1) == 2);
  inbound.link_down(far, kLink);
  CHECK(inbound.link_of(far) == kLink + 1);
  inbound.link_down(far, kLink + 1);
  CHECK(inbound.link_up({2, 0, {6, 0}}, kLink + 2) == 0);
  CHECK(inbound.has_successor(far));
}

TEST_CASE_FIXTURE(Example, "relayed frames of a former process are dropped" *
                               Finds{PlantedFault::kAnyIncarnation}) {
  const StreamSource gateway{1, 0, {1, 0}};
  (void)inbound.handle_relayed(now, gateway, body_of(Relayed{2, 4, 0, {1, {{256, "old=1@256;"}}}}));
  (void)inbound.handle_relayed(now, gateway, body_of(Relayed{2, 5, 0, {1, {{512, "new=1@512;"}}}}));
  CHECK_FALSE(store.registers.contains("old"));
  CHECK(store.registers.contains("new"));
}

TEST_CASE_FIXTURE(Example, "a gateway passes a relay on once, or says that it cannot") {
  const std::string relay = body_of(Relay{{{0, 1}, {1, 1}}, {{256, 0b11, "a=1@256;"}}});
  const auto pass = [&](bool is_repeated, bool is_linked) {
    return inbound
        .handle_relay(now, kLink, far, relay, is_repeated, [=](NodeIndex) { return is_linked; })
        .delivery;
  };
  store.away = {"a"};
  CHECK(pass(false, true) == Delivery::kAwaitsDisk);
  store.away.clear();
  CHECK(pass(true, true) == Delivery::kDone);
  CHECK(store.registers.contains("a"));
  CHECK(take_one(outbox.to_nodes[1], MessageKind::kRelayed).as<Relayed>().origin == 2);
  CHECK(pass(false, false) == Delivery::kDone);
  CHECK(take_one(outbox.to_links[kLink], MessageKind::kUnrelayed).as<Unrelayed>().node == 1);
}

TEST_CASE_FIXTURE(Example,
                  "skipped slots go to the steward, and the peer hears when they are pulled") {
  REQUIRE(inbound.handle_reset(far, body_of(Reset{9, 3})).delivery == Delivery::kDone);
  CHECK(notes<SlotsDirty>().at(0).epoch == 3);
  inbound.handle_clean({2, /*incarnation=*/4, 0, 3});
  CHECK(outbox.to_links.empty());
  inbound.handle_clean({2, /*incarnation=*/5, 0, 3});
  CHECK(take_one(outbox.to_links[kLink], MessageKind::kClean).as<Clean>().epoch == 3);
}

}  // namespace
}  // namespace dyno::inbound_streams_test
