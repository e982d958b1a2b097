// SPDX-License-Identifier: Apache-2.0
//
// What RING CREATE makes of a single node's configuration: a ring of one in epoch 1.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "src/config/config.h"
#include "src/config/ring_membership.h"

namespace dyno {

struct FoundingOrder {
  std::string listen;        // Becomes peer.listen.
  std::string reached_host;  // Where its operator has reached the node, if it listens everywhere.
};

// Stores the membership, calls `listen`, and changes the configuration. Returns why one of these
// has failed; nothing has changed then. `hash_seed` is that of the keyspace.
[[nodiscard]] std::string found_ring(const FoundingOrder& order, uint64_t hash_seed, Config& config,
                                     ConfigTable& table,
                                     const std::function<std::optional<std::string>()>& listen,
                                     RingMembership* membership);

}  // namespace dyno
