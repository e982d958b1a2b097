// SPDX-License-Identifier: Apache-2.0
//
// What a node makes of another's hello. lane_greeting_test.cc has the rest, on links.
#include "ring/links/handshake.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::handshake_test {
namespace {

TEST_CASE_FIXTURE(LaneParts, "a hello says who its sender is") {
  LaneParts peer(2);
  peer.identity.incarnation = 7;
  peer.identity.claim = {.draw = 9, .listens = {"", 4000}};
  peer.seen->takes_hints = true;
  const Message said = peer.hello();
  const Handshake::Sender sender = handshake.check(said.as<Hello>(), "there");
  CHECK(sender.refusal.empty());
  CHECK((sender.node == 2 && sender.process == ProcessId{7, 9} && sender.traits.takes_hints));
  CHECK(sender.claim.listens.text() == "there:4000");

  seen->nodes[2].incarnation = 8;
  CHECK(handshake.check(said.as<Hello>(), "there").refusal == Handshake::kHasSuccessor);
  CHECK(handshake.check(hello().as<Hello>(), "here").refusal == "a node that says to be this one");
}

TEST_CASE_FIXTURE(LaneParts, "the node that is behind gets the document with the refusal") {
  LaneParts ahead(1);
  ahead.topology = Topology(std::make_shared<const RingDocument>(topology.document().successor(1)));
  CHECK(handshake.check(ahead.hello().as<Hello>(), "h").refusal == Handshake::kHasLaterEpoch);
  const Message said = hello();
  const std::string why = ahead.handshake.check(said.as<Hello>(), "h").refusal;
  REQUIRE(why == Handshake::kHasEarlierEpoch);
  std::string bytes;
  ahead.handshake.write_refusal(0, said.as<Hello>(), why, &bytes);
  CHECK(handshake.offer_document(take_one(bytes, MessageKind::kRefusal).as<Refusal>().extensions));
  CHECK(notes<EpochSeen>().size() == 1);
  CHECK(!handshake.offer_document(""));
}

}  // namespace
}  // namespace dyno::handshake_test
