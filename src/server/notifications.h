// SPDX-License-Identifier: Apache-2.0
//
// The server's side of key events (engine/execution/key_events.h): publishes them to this node's
// subscribers, as notify-keyspace-events says. __keyspace@<db>__:<key> gets the event's name, and
// __keyevent@<db>__:<event> the key's.
#pragma once

#include <string_view>

#include "engine/execution/key_events.h"
#include "engine/execution/session.h"
#include "engine/keyspace/keyspace.h"
#include "src/clients/channels.h"
#include "src/config/config.h"

namespace dyno {

class Notifications {
 public:
  // Applies notify.keyspace_events, also whenever it changes.
  Notifications(const Config& config, ConfigTable& table, Keyspace& keyspace, Channels& channels);

  // Any thread. `by` is the client whose command it was, or null.
  void publish(const KeyEvent& event, int db, std::string_view key, Session* by);

 private:
  Keyspace& keyspace_;
  Channels& channels_;
};

}  // namespace dyno
