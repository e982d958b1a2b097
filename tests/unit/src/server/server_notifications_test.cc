// SPDX-License-Identifier: Apache-2.0
//
// Keyspace notifications go to the kinds of channels that the setting names.
#include "src/server/notifications.h"

#include <doctest/doctest.h>

#include "tests/support/idle_home.h"

namespace dyno::server_notifications_test {

TEST_CASE("the setting chooses the channels, and a slow listener holds the writer back") {
  Config config;
  Limits limits;
  ConfigTable table(config, limits);
  Keyspace keyspace(0);
  Channels channels;
  Notifications notifications(config, table, keyspace, channels);
  IdleHome home;
  Client client(home, -1, "here", "there", false);
  channels.subscribe(client, ChannelKind::kChannel, "__keyspace@3__:k");
  channels.subscribe(client, ChannelKind::kChannel, "__keyevent@3__:del");
  const auto tell = [&](std::string_view letters) {
    const ConfigTable::Pair pair{"notify-keyspace-events", letters};
    REQUIRE_FALSE(table.set({&pair, 1}).has_value());
    home.messages.clear();
    notifications.on_event(events::kDel, 3, "k", &client);
    return home.messages.size();
  };
  CHECK(tell("g") == 0);
  REQUIRE(tell("Kg") == 1);
  CHECK(home.messages[0].ends_with("__keyspace@3__:k\r\n$3\r\ndel\r\n"));
  CHECK(client.awaited_thread == nullptr);
  home.lags = true;
  CHECK(tell("KEg") == 2);
  CHECK(client.awaited_thread == &home);
}

}  // namespace dyno::server_notifications_test
