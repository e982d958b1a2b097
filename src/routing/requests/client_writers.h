// SPDX-License-Identifier: Apache-2.0
//
// Keeps each client's list of the other processes that have run its writes (Client::writers), which
// WAIT and WAITAOF have to ask.
//
// The writes of a node that has died or restarted are known to be in a rack when they have survived
// it (view.h), and the nodes of that rack report that they are complete up to a later stamp. Other
// writes may be lost once it has a successor, or was given up. WAIT and WAITAOF each tell the
// client so once, by a 0: its connection may go on for months.
#pragma once

#include "engine/replica/delta/stamp.h"
#include "ring/lane.h"
#include "src/clients/client.h"
#include "src/peers/host/ring_state.h"

namespace dyno {

// All nodes of the rack claim to have all writes up to this stamp.
[[nodiscard]] bool is_rack_complete(const View& view, const Topology::Rack& rack, Stamp until);
// Another rack has had these writes, so they do not end with their process.
[[nodiscard]] bool writes_survive(const View& view, const ClientWriter& writer);
// Forgets the processes that have gone with writes which may be lost.
void note_lost_writes(const View& view, Client& client);

// Network thread only.
class ClientWriters {
 public:
  ClientWriters(const RingState& ring, const Lane& lane, const HybridClock& clock)
      : ring_(ring), lane_(lane), clock_(clock) {}

  // The process at the other end of the link to the node has just run a write of the client.
  void note(Client& client, NodeIndex node) const;
  // The lane is linked to this very process.
  [[nodiscard]] bool is_linked(const ClientWriter& writer) const;
  // All racks of this data center have these writes.
  [[nodiscard]] bool is_everywhere(const ClientWriter& writer) const;

 private:
  const RingState& ring_;
  const Lane& lane_;
  const HybridClock& clock_;
};

}  // namespace dyno
