// SPDX-License-Identifier: Apache-2.0
//
// Finds out, before the server is made, of which ring the process is a node: from what it has
// stored, or else by asking the contacts in ring.join, or else from ring.seeds. The ring's settings
// are written into the configuration, since the keyspace is built from them.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "engine/base/limits.h"
#include "src/config/config.h"
#include "src/config/ring_membership.h"

namespace dyno {

struct RingStart {
  RingMembership membership;
  std::string error = {};  // Why the process cannot start,
  int exit_code = 0;       // and how it ends.
};

// Waits for as long as no contact answers; SIGTERM and SIGINT then end the process. Before it
// asks, it calls `open_probes`, which returns why the process cannot start.
using OpenProbes = std::function<std::optional<std::string>()>;
[[nodiscard]] RingStart find_ring(Config& config, ConfigTable& table, const Limits& limits,
                                  const OpenProbes& open_probes);

}  // namespace dyno
