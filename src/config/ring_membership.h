// SPDX-License-Identifier: Apache-2.0
//
// Which nodes the ring has and which of them this process is, as the configuration says: the seeds
// and this node itself, whose own entry may or may not be among the seeds. A node with ring.join
// knows only whom to ask (src/server/ring_start.h).
#pragma once

#include <string>
#include <vector>

#include "protocol/change_messages.h"
#include "ring/core/address_book.h"
#include "ring/core/topology.h"
#include "src/config/config.h"

namespace dyno {

struct RingMembership {
  // Without seeds and contacts: no topology, no peer port, nothing is replicated or forwarded.
  bool alone = true;
  Topology topology;
  NodeIndex self = kNoNode;
  PlaceClaim claim;                   // But for the draw.
  std::vector<PeerAddress> contacts;  // Those of ring.join.
  std::vector<RingSetting> settings;  // See ring_settings.h.
  // By node: where it may be, if that is not where the topology has it. May be empty.
  std::vector<PeerAddress> addresses;
  std::string record_path;  // See member_record.h.
};

// The digests of all nodes of a cluster agree; those of different clusters do not.
[[nodiscard]] uint64_t digest_secret(const Config& config);

// Where clients reach this process: without a host when it listens everywhere.
[[nodiscard]] ClientAddress client_address_of(const Config& config);

// These return what was expected of the configuration instead; empty if it is good. The tokens are
// this node's own.
[[nodiscard]] std::string read_tokens(const Config::Ring& ring, std::vector<Token>* tokens);
[[nodiscard]] std::string read_claim(const Config& config, PlaceClaim* claim);
[[nodiscard]] std::string read_membership(const Config& config, RingMembership* membership);

}  // namespace dyno
