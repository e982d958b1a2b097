// SPDX-License-Identifier: Apache-2.0
//
// What nodes tell each other about where they have reached a third one.
#include "ring/membership/address_gossip.h"

#include <doctest/doctest.h>

#include "tests/support/played_peers.h"

namespace dyno::address_gossip_test {
namespace {

std::string_view body_of(const std::string& message) {
  return std::string_view(message).substr(kMessageHeadBytes);
}

TEST_CASE("a peer learns an address once for each link") {
  const Topology topology = PlayedPeers::ring_of({"a", "a", "a"});
  AddressGossip teller(topology, 0, {1, 0}, {});
  AddressGossip listener(topology, 1, {1, 0}, {});
  const PeerAddress moved{"10.0.0.9", 9};
  teller.peer_seen({2, 5, 1, {}, moved});
  std::string first;
  teller.tell(1, /*is_brief=*/false, &first);
  REQUIRE(listener.take(body_of(first)));
  CHECK((*listener.shared())[2].dialed.back() == moved);
  std::string second;
  teller.tell(1, /*is_brief=*/false, &second);
  CHECK(second.empty());
  teller.greeted(1);
  teller.tell(1, /*is_brief=*/false, &second);
  CHECK(second == first);
}

TEST_CASE("invalid addresses are refused, and those of unknown nodes are skipped") {
  const Topology topology = PlayedPeers::ring_of({"a", "a"});
  AddressGossip gossip(topology, 0, {1, 0}, {});
  const SharedAddresses before = gossip.shared();
  const auto takes = [&](const NodeAddress& address) {
    Addresses addresses{{address}};
    std::string message;
    write_message(MessageKind::kAddresses, 0, addresses, &message);
    return gossip.take(body_of(message));
  };
  CHECK(takes({7, 1, 0, "host", 9, "", 0}));
  CHECK_FALSE(takes({1, 1, 0, "two words", 9, "", 0}));
  CHECK_FALSE(takes({1, 1, 0, "host", 0, "", 0}));
  CHECK_FALSE(takes({1, 0, 0, "host", 9, "", 0}));
  CHECK(gossip.shared() == before);
}

}  // namespace
}  // namespace dyno::address_gossip_test
