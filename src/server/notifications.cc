// SPDX-License-Identifier: Apache-2.0
//
// The server's side of key events (engine/execution/key_events.h): publishes them to this node's
// subscribers, as notify-keyspace-events says. __keyspace@<db>__:<key> gets the event's name, and
// __keyevent@<db>__:<event> the key's.
#include <optional>
#include <string>

#include "src/clients/channels.h"
#include "src/server/server.h"

namespace dyno {

void Server::follow_told_events() {
  const auto apply = [this] {
    const uint32_t classes = read_event_letters(config_.notify.keyspace_events.get()).value_or(0);
    // If neither kind of channel is enabled, the engine need not look for events.
    keyspace_.tell_events((classes & (kByKey | kByEvent)) != 0 ? classes : 0);
  };
  apply();
  config_table_.after_change("notify.keyspace_events", apply);
}

void Server::on_event(const KeyEvent& event, int db, std::string_view key, Session* by) {
  const std::string place = "@" + std::to_string(db) + "__:";
  const auto publish = [&](std::string_view kind, std::string_view name, std::string_view message) {
    const std::string channel = std::string(kind).append(place).append(name);
    const auto audience = channels_->publish(ChannelKind::kChannel, channel, message);
    // A client that writes faster than others listen waits for them, as with PUBLISH.
    if (audience.late != nullptr && by != nullptr) {
      static_cast<Client*>(by)->awaited_thread = audience.late;
    }
  };
  const uint32_t told = keyspace_.told_events();
  if ((told & kByKey) != 0) publish("__keyspace", key, event.name);
  if ((told & kByEvent) != 0) publish("__keyevent", event.name, key);
}

}  // namespace dyno
