// SPDX-License-Identifier: Apache-2.0
//
// How messages reach listeners, and how their backlog is bounded.
#include "src/network/loop/pushes.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::pushes_test {

struct Rig : LoopRig {
  Rig() {
    client.subscribed = true;
    client.subscriptions[index_of(ChannelKind::kChannel)].insert("news");
  }
  bool publish(std::string channel, std::string bytes) {
    const Publication publication{ChannelKind::kChannel, std::move(channel), std::move(bytes)};
    return pushes.deliver(std::make_shared<Publication>(publication), {client.id});
  }
};

TEST_CASE_FIXTURE(Rig, "messages arrive in order, if the client still listens to them") {
  CHECK(publish("news", "1"));
  CHECK(publish("left", "2"));
  CHECK(pushes.show(client.id, "for a monitor"));
  CHECK(publish("news", "3"));
  client.protocol = 3;
  turn();
  CHECK(received(client) == ">1>3");
}

TEST_CASE_FIXTURE(Rig, "a large backlog is late, and a huge one drops messages") {
  const auto nothing = [] {};
  CHECK(pushes.post(Pushes::kLateBytes + 1, nothing));
  CHECK(pushes.is_late());
  CHECK(pushes.post(Pushes::kBacklogBytesMax, nothing));
  CHECK(!publish("news", "1"));
  poll();
  CHECK(!pushes.is_late());
  CHECK(publish("news", "2"));
}

TEST_CASE_FIXTURE(Rig, "a client unsubscribes only after what was published before") {
  const Words unsubscribe{"unsubscribe"};
  CHECK(publish("news", "1"));
  CHECK(!pushes.pauses_listener(client, Words{"PING"}));
  CHECK(pushes.pauses_listener(client, unsubscribe));
  poll();
  CHECK(client.out.view() == "*1");
  CHECK(!client.paused);
  CHECK(publish("news", "2"));
  CHECK(!pushes.pauses_listener(client, unsubscribe));
}

TEST_CASE_FIXTURE(LoopRig, "a publisher goes on when the late thread has come to its task") {
  client.awaited_thread = &home;
  pushes.pause_publisher(client);
  CHECK(client.awaited_thread == nullptr);
  CHECK(!client.paused);
  CHECK(client.scheduled);
}

TEST_CASE_FIXTURE(LoopRig, "an invalidation stands behind the replies that are pending") {
  const auto place = home.make_place();
  client.pending.add(place, false, {});
  pushes.send(client, "message");
  CHECK(client.out.empty());
  place->settle("reply ");
  client.pending.hand_over(&client.out);
  CHECK(client.out.view() == "reply message");
}

}  // namespace dyno::pushes_test
