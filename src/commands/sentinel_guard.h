// SPDX-License-Identifier: Apache-2.0
//
// A Sentinel never forgets a replica of its master. When one turns master at the cut-over, the
// Sentinel sends it REPLICAOF and CLIENT KILL every few seconds.
#pragma once

#include <mutex>

#include "src/commands/command_host.h"
#include "src/config/config.h"

namespace dyno {

// True after an error reply: the client is a Sentinel, and no import runs that it could steer.
[[nodiscard]] inline bool refuses_sentinel(Context& c, const Config& config) {
  const ClientFacts& facts = client_of(c).facts;
  const std::lock_guard lock(facts.mutex);
  const bool is_sentinel = facts.name.starts_with("sentinel-") && facts.name.ends_with("-cmd");
  if (!is_sentinel || !config.import.source.empty()) return false;
  c.error("ERR this node is no replica any more: SENTINEL RESET makes a Sentinel forget it");
  return true;
}

}  // namespace dyno
