// SPDX-License-Identifier: Apache-2.0
//
// Keeps the address book (address_book.h), and exchanges its changes with peers. Part of the
// steward.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "ring/core/address_book.h"
#include "ring/core/note.h"
#include "ring/core/topology.h"

namespace dyno {

class AddressGossip {
 public:
  AddressGossip(const Topology& topology, NodeIndex self, const ProcessId& own,
                const PlaceClaim& claim);

  void peer_seen(const PeerSeen& seen);
  // The peer has opened a new link to this node, and is told everything again.
  void greeted(NodeIndex node) { told_.erase(node); }
  // Appends a kAddresses message with what has changed since the peer was last told, if anything.
  // `is_brief`: leaves out other nodes that are where the topology says.
  void tell(NodeIndex to, bool is_brief, std::string* out);
  // Takes the body of such a message. False: it is invalid.
  [[nodiscard]] bool take(std::string_view body);

  // The same object until something changes.
  [[nodiscard]] const SharedAddresses& shared() { return book_.shared(); }

  void suggest(NodeIndex node, const PeerAddress& address) { book_.suggest(node, address); }
  void follow() { book_.follow(); }

 private:
  const Topology& topology_;
  AddressBook book_;
  std::map<NodeIndex, uint64_t> told_;  // The version of the book that each peer knows.
};

}  // namespace dyno
