// SPDX-License-Identifier: Apache-2.0
//
// The host that a node tells a client for itself.
#pragma once

#include <string>

#include "ring/core/topology.h"
#include "src/clients/client.h"
#include "src/config/listen_address.h"

namespace dyno {

// If the node listens on all addresses, it is the one to which this client has connected.
[[nodiscard]] inline std::string host_for(const Client& client, const std::string& configured) {
  if (may_be_host(configured) && configured != "*") return configured;
  const auto local = parse_listen_address(client.facts.local_address);
  return local && !local->host.empty() ? local->host : "127.0.0.1";
}

}  // namespace dyno
