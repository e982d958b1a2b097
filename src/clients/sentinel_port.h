// SPDX-License-Identifier: Apache-2.0
//
// What sets the clients of sentinel.listen apart. They may not have signed in, so they get at
// nothing but the addresses of the nodes.
#pragma once

#include <algorithm>
#include <string_view>

#include "engine/execution/command.h"
#include "src/clients/client.h"

namespace dyno {

// Of a client's channels and patterns together.
inline constexpr int64_t kSentinelSubscriptionsMax = 64;

[[nodiscard]] inline bool is_for_sentinel_port(const CommandSpec& spec) {
  static constexpr std::string_view kNames[] = {
      "AUTH",  "CLIENT|GETNAME", "CLIENT|ID", "CLIENT|SETINFO", "CLIENT|SETNAME",
      "HELLO", "INFO",           "PING",      "PSUBSCRIBE",     "PUNSUBSCRIBE",
      "QUIT",  "ROLE",           "SUBSCRIBE", "UNSUBSCRIBE"};
  return spec.name.starts_with("SENTINEL") || std::ranges::count(kNames, spec.name) != 0;
}

// At a client port, a pattern that begins with * is an application's, which expects no events of a
// Sentinel among its messages.
[[nodiscard]] inline bool is_meant_for(const Client& client, const Publication& publication) {
  if (publication.speaker == Speaker::kClient) return true;
  if ((publication.speaker == Speaker::kTlsSentinel) != (client.tls != nullptr)) return false;
  return client.is_at_sentinel_port || !publication.name.starts_with('*');
}

}  // namespace dyno
