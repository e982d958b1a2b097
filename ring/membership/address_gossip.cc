// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/address_gossip.h"

#include <utility>
#include <vector>

#include "protocol/peer_message.h"

namespace dyno {

AddressGossip::AddressGossip(const Topology& topology, NodeIndex self, const ProcessId& own,
                             const PlaceClaim& claim)
    : topology_(topology), book_(topology, self, own, claim) {}

void AddressGossip::peer_seen(const PeerSeen& seen) {
  const ProcessId process{seen.incarnation, seen.claim.draw};
  book_.said(seen.node, process, seen.claim);
  if (seen.reached.port != 0) book_.reached(seen.node, process, seen.reached);
}

void AddressGossip::tell(NodeIndex to, bool is_brief, std::string* out) {
  const std::vector<AddressBook::Reached> reached =
      book_.reached_since(std::exchange(told_[to], book_.version()));
  Addresses addresses;
  for (const auto& [node, process, address, listens] : reached) {
    if (is_brief && node != to && address == topology_.node(node).address) continue;
    addresses.nodes.push_back({node, process.incarnation, process.draw, address.host, address.port,
                               listens.host, listens.port});
  }
  if (addresses.nodes.empty()) return;
  write_message(MessageKind::kAddresses, 0, addresses, out, kSkip);
}

bool AddressGossip::take(std::string_view body) {
  Addresses addresses;
  if (!read_body(body, &addresses) || addresses.nodes.size() > kNodesMax) return false;
  for (const NodeAddress& each : addresses.nodes) {
    const bool is_good = may_be_host(each.host) && each.port != 0 && each.incarnation != 0 &&
                         (each.listens_port == 0 || may_be_host(each.listens_host));
    if (!is_good) return false;
    // The peer's list may be longer.
    if (each.node >= topology_.nodes().size()) continue;
    book_.told({each.node,
                {each.incarnation, each.draw},
                {std::string(each.host), each.port},
                {std::string(each.listens_host), each.listens_port}});
  }
  return true;
}

}  // namespace dyno
