// SPDX-License-Identifier: Apache-2.0
#include "src/server/notifications.h"

#include <optional>
#include <string>

#include "src/clients/client.h"

namespace dyno {

Notifications::Notifications(const Config& config, ConfigTable& table, Keyspace& keyspace,
                             Channels& channels)
    : keyspace_(keyspace), channels_(channels) {
  const auto apply = [this, &config] {
    const uint32_t classes = read_event_letters(config.notify.keyspace_events.get()).value_or(0);
    // If neither kind of channel is enabled, the engine need not look for events.
    keyspace_.tell_events((classes & (kByKey | kByEvent)) != 0 ? classes : 0);
  };
  apply();
  table.after_change("notify.keyspace_events", apply);
}

void Notifications::publish(const KeyEvent& event, int db, std::string_view key, Session* by) {
  const std::string place = "@" + std::to_string(db) + "__:";
  const auto send = [&](std::string_view kind, std::string_view name, std::string_view message) {
    const std::string channel = std::string(kind).append(place).append(name);
    const auto audience = channels_.publish(ChannelKind::kChannel, channel, message);
    // A client that writes faster than others listen waits for them, as with PUBLISH.
    if (audience.late != nullptr && by != nullptr) {
      static_cast<Client*>(by)->awaited_thread = audience.late;
    }
  };
  const uint32_t told = keyspace_.told_events();
  if ((told & kByKey) != 0) send("__keyspace", key, event.name);
  if ((told & kByEvent) != 0) send("__keyevent", event.name, key);
}

}  // namespace dyno
