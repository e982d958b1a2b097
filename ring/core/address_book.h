// SPDX-License-Identifier: Apache-2.0
//
// Where the nodes of the ring are reached. Part of the steward.
//
// A node's place in the ring is its data center, rack and tokens. Its address is only where the
// process that has the place at present listens; the next process may listen elsewhere. So a lane
// dials addresses in turn until the right node answers (Handshake::check): a wrong address costs
// time, and nothing else. It dials
//
//   the address where this node last reached the process;
//   the address in the configuration if it is a name: servers may get other addresses unawares;
//   unless the process listens where it did when it was reached, also any address in the
//   configuration, the one that the process claims, and those where other nodes have reached it.
//
// A node tells others only where it has reached a process itself, never what it was told.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "ring/core/incarnation.h"
#include "ring/core/topology.h"

namespace dyno {

// A process of a node. The larger one is the younger; `draw` decides between processes that were
// started at the same moment.
struct ProcessId {
  uint32_t incarnation = 0;
  uint64_t draw = 0;

  friend bool operator==(const ProcessId&, const ProcessId&) = default;
  friend std::strong_ordering operator<=>(const ProcessId& a, const ProcessId& b) {
    if (a.incarnation == b.incarnation) return a.draw <=> b.draw;
    return is_later_incarnation(a.incarnation, b.incarnation) ? std::strong_ordering::greater
                                                              : std::strong_ordering::less;
  }
};

// Where a process serves clients.
struct ClientAddress {
  std::string host;
  uint16_t port = 0;           // 0: no port known to others.
  uint16_t tls_port = 0;       // 0: none.
  uint16_t sentinel_port = 0;  // Likewise.

  [[nodiscard]] uint16_t port_for(bool is_tls) const { return is_tls ? tls_port : port; }
  [[nodiscard]] bool has_port() const { return port != 0 || tls_port != 0; }
  // Or else the one of the other kind: a client may use TLS only for its data, or only to find it.
  [[nodiscard]] uint16_t any_port_for(bool is_tls) const {
    return port_for(port_for(is_tls) != 0 ? is_tls : !is_tls);
  }
  friend bool operator==(const ClientAddress&, const ClientAddress&) = default;
};

// What a process says about itself besides its place, to distinguish it from others that claim it.
struct PlaceClaim {
  uint64_t draw = 0;      // Random; 0: there is no claim.
  PeerAddress listens;    // Without a host: at the host it dials from.
  PeerAddress listed;     // Where its own configuration has it; port 0: nowhere.
  ClientAddress clients;  // Without a host: as `listens`.
};

// Of one node.
struct NodeAddresses {
  // To be dialed in turn, never empty. The first is the one to display.
  std::vector<PeerAddress> dialed;
  PeerAddress listens;  // As its process says; port 0: unknown.
  ClientAddress clients;
  // The youngest process that another node reports to have reached.
  ProcessId reached_by_others;

  friend bool operator==(const NodeAddresses&, const NodeAddresses&) = default;
};
// By node; constant once made.
using SharedAddresses = std::shared_ptr<const std::vector<NodeAddresses>>;

class AddressBook {
 public:
  // Per node; the most recent ones are kept.
  static constexpr size_t kAddressesMax = 6;

  // What this node tells others about a node that it has reached.
  struct Reached {
    NodeIndex node = kNoNode;
    ProcessId process;
    PeerAddress address;
    PeerAddress listens;  // As the process says; port 0: unknown.
  };

  AddressBook(const Topology& topology, NodeIndex self, const ProcessId& own,
              const PlaceClaim& claim);

  // The topology may have further nodes.
  void follow();
  // The node may be found there: an earlier process of this one has reached it there.
  void suggest(NodeIndex node, const PeerAddress& address);
  // The node was heard from, as this process.
  void said(NodeIndex node, const ProcessId& process, const PlaceClaim& claim);
  // This node has reached the process at this address.
  void reached(NodeIndex node, const ProcessId& process, const PeerAddress& address);
  // Another node has reached a process, and says so.
  void told(const Reached& reached);

  // What to tell a node that knows everything up to `version`; 0: it knows nothing.
  [[nodiscard]] std::vector<Reached> reached_since(uint64_t version) const;
  [[nodiscard]] uint64_t version() const { return version_; }
  // The same object until something changes.
  [[nodiscard]] const SharedAddresses& shared();

 private:
  struct Entry {
    ProcessId process;
    PeerAddress listens;
    ClientAddress clients;
    PeerAddress reached;             // Where this node reached it; port 0: never.
    bool has_moved = true;           // Its address has changed since.
    uint64_t version = 0;            // version_ when this process was reached; 0: it was not.
    std::vector<PeerAddress> heard;  // Where it may have moved to.
    ProcessId reached_by_others;
    uint32_t succeeded = 0;  // Of the member that all this is about.
  };
  void hear(Entry* entry, const PeerAddress& address);
  void renew(NodeIndex node);
  [[nodiscard]] NodeAddresses addresses_of(NodeIndex node) const;

  const Topology& topology_;
  const NodeIndex self_;
  std::vector<Entry> entries_;            // By node.
  std::vector<NodeAddresses> addresses_;  // By node; derived from entries_.
  uint64_t version_ = 0;
  SharedAddresses shared_;  // A copy of addresses_; null: outdated.
};

}  // namespace dyno
