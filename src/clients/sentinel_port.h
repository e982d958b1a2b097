// SPDX-License-Identifier: Apache-2.0
//
// What sets the clients of sentinel.listen apart. They may not have signed in, so they get at
// nothing but the addresses of the nodes. Other clients may take the node for a Sentinel too.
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

// For each request until the purpose is Purpose::kAny. A client takes the node for a Sentinel if it
// opens with SENTINEL, and goes on with what a Sentinel knows.
inline void note_purpose(Client& client, const CommandSpec* spec) {
  const bool is_known = spec != nullptr && is_for_sentinel_port(*spec);
  if (is_known && spec->name.starts_with("SENTINEL")) {
    client.purpose = Purpose::kSentinel;
  } else if (!is_known || (client.purpose == Purpose::kUnknown && spec->name != "AUTH" &&
                           spec->name != "HELLO")) {
    client.purpose = Purpose::kAny;
  }
}

// At a client port, a pattern that begins with * is an application's, which expects no events of a
// Sentinel among its messages.
[[nodiscard]] inline bool is_meant_for(const Client& client, const Publication& publication) {
  if (publication.speaker == Speaker::kClient) return true;
  if ((publication.speaker == Speaker::kTlsSentinel) != (client.tls != nullptr)) return false;
  return client.is_at_sentinel_port || !publication.name.starts_with('*');
}

}  // namespace dyno
