// SPDX-License-Identifier: Apache-2.0
#include "src/server/notifications.h"

#include <optional>
#include <string>
#include <utility>

#include "ring/consensus/proposals/held_publications.h"
#include "src/clients/client.h"

namespace dyno {

Notifications::Notifications(const Config& config, ConfigTable& table, Keyspace& keyspace,
                             Channels& channels)
    : config_(config), keyspace_(keyspace), channels_(channels) {
  configure();
  table.after_change("notify.keyspace_events", [this] { configure(); });
}

void Notifications::share_through(std::unique_ptr<EventRelay> relay) {
  relay_ = std::move(relay);
  configure();
}

void Notifications::configure() {
  uint32_t classes = read_event_letters(config_.notify.keyspace_events.get()).value_or(0);
  // If neither kind of channel is enabled, the engine need not look for events.
  if ((classes & (kByKey | kByEvent)) == 0) classes = 0;
  classes_.store(classes);
  // See is_for_another().
  if (relay_ && (classes & kGenericEvent) != 0) classes |= kHashEvent | kSetEvent;
  keyspace_.observers().subscribe(*this, {.events = classes});
}

bool Notifications::is_for_another(const KeyEvent& event, std::string_view key) const {
  // The "del" of a hash whose last field has expired follows the "hexpired" at once. Likewise for a
  // set.
  static thread_local std::optional<std::string> expired_in;
  const bool is_of_fields =
      event.name == events::kFieldsExpired.name || event.name == events::kMembersExpired.name;
  const bool follows = event.name == events::kDel.name && expired_in == key;
  expired_in = is_of_fields ? std::optional<std::string>(key) : std::nullopt;
  if (event.kind != kExpiredEvent && !is_of_fields && !follows) return false;
  return !relay_->announces_expiry(keyspace_.hash(key).token);
}

void Notifications::on_event(const KeyEvent& event, int db, std::string_view key, Session* by) {
  const uint32_t told = classes_.load(std::memory_order_relaxed);
  if ((relay_ && is_for_another(event, key)) || (told & event.kind) == 0) return;
  const std::string place = "@" + std::to_string(db) + "__:";
  const auto send = [&](std::string_view kind, std::string_view name, std::string_view message) {
    const std::string channel = std::string(kind).append(place).append(name);
    const auto audience = channels_.publish(ChannelKind::kChannel, channel, message);
    if (relay_) {
      HeldPublications::send(
          [this, channel, text = std::string(message)] { relay_->send(channel, text); });
    }
    // A client that writes faster than others listen waits for them, as with PUBLISH.
    if (audience.late != nullptr && by != nullptr) {
      static_cast<Client*>(by)->awaited_thread = audience.late;
    }
  };
  if ((told & kByKey) != 0) send("__keyspace", key, event.name);
  if ((told & kByEvent) != 0) send("__keyevent", event.name, key);
}

}  // namespace dyno
