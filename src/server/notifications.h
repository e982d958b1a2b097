// SPDX-License-Identifier: Apache-2.0
//
// The server's side of key events (engine/execution/key_events.h): publishes them to this node's
// subscribers, as notify-keyspace-events says. __keyspace@<db>__:<key> gets the event's name, and
// __keyevent@<db>__:<event> the key's. With ring.scope = "ring", other nodes' subscribers get them,
// too.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string_view>

#include "engine/execution/key_events.h"
#include "engine/execution/session.h"
#include "engine/keyspace/keyspace.h"
#include "src/clients/channels.h"
#include "src/config/config.h"
#include "src/peers/event_relay.h"

namespace dyno {

class Notifications final : public KeyObserver {
 public:
  // Applies notify.keyspace_events, also whenever it changes.
  Notifications(const Config& config, ConfigTable& table, Keyspace& keyspace, Channels& channels);
  ~Notifications() override { keyspace_.observers().unsubscribe(*this); }

  // Before the threads start.
  void share_through(std::unique_ptr<EventRelay> relay);

  void on_event(const KeyEvent& event, int db, std::string_view key, Session* by) override;

 private:
  void configure();
  // Whether it is up to another replica to publish the event.
  [[nodiscard]] bool is_for_another(const KeyEvent& event, std::string_view key) const;

  const Config& config_;
  Keyspace& keyspace_;
  Channels& channels_;
  std::atomic<uint32_t> classes_{0};
  std::unique_ptr<EventRelay> relay_;  // Null unless ring.scope is "ring".
};

}  // namespace dyno
