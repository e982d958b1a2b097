// SPDX-License-Identifier: Apache-2.0
//
// With ring.scope = "ring", takes keyspace notifications to the subscribers of other nodes. They
// all go by lane 0, and so arrive in the order in which they happened here. Thread-safe.
#pragma once

#include <memory>
#include <string_view>

#include "protocol/token.h"

namespace dyno {

class RingNode;

class EventRelay {
 public:
  virtual ~EventRelay() = default;

  // See ExpiryAnnouncer.
  [[nodiscard]] virtual bool announces_expiry(Token token) const = 0;
  virtual void send(std::string_view channel, std::string_view message) = 0;
};

// REQUIRES: the node keeps a catalog.
[[nodiscard]] std::unique_ptr<EventRelay> make_event_relay(RingNode& node);

}  // namespace dyno
