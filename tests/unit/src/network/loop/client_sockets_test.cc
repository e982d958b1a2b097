// SPDX-License-Identifier: Apache-2.0
//
// How connections are read, written and closed.
#include "src/network/loop/client_sockets.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::client_sockets_test {

using Ids = std::vector<uint64_t>;

TEST_CASE_FIXTURE(LoopRig, "input schedules its client, and both directions are counted") {
  send(client, "abc");
  poll();
  CHECK(client.in.view() == "abc");
  CHECK(client.scheduled);
  client.out.append("de");
  sockets.end_turn(client);
  CHECK(received(client) == "de");
  CHECK(stats.input_bytes == 3);
  CHECK(stats.output_bytes == 2);
}

TEST_CASE_FIXTURE(LoopRig, "what the socket does not take is sent when it has room") {
  const std::string reply(size_t{2} << 20, 'x');
  client.out.append(reply);
  sockets.end_turn(client);
  CHECK(client.waits_for_write);
  CHECK(!sockets.has_delivered());
  size_t arrived = 0;
  for (size_t got = 0; (got = received(client).size()) != 0; poll()) arrived += got;
  CHECK(arrived == reply.size());
  CHECK(!client.waits_for_write);
  CHECK(sockets.has_delivered());
}

TEST_CASE_FIXTURE(LoopRig, "a client that has finished sending still gets what it is owed") {
  queue.pause(client);
  send(client, "EXISTS k\r\n");
  ::shutdown(far_ends[client.id], SHUT_WR);
  turn();
  turn();
  CHECK(client.has_sent_all);
  CHECK(ended.empty());
  queue.resume_all();
  turn();
  CHECK(received(client) == ":0\r\n");
  CHECK(client.closing == CloseReason::kPeerClosed);
}

TEST_CASE_FIXTURE(LoopRig, "a client over the query limit is closed, once") {
  config.client.query_buffer_bytes_max = 2;
  send(client, "abc");
  poll();
  sockets.close(client, CloseReason::kAsked);
  CHECK(client.closing == CloseReason::kQueryLimit);
  CHECK(ended == Ids{client.id});
  CHECK(clients.find(client.id) == nullptr);
}

TEST_CASE_FIXTURE(LoopRig, "idle clients are closed, but not those that listen") {
  config.client.timeout_s = 100;
  connect().subscribed = true;
  const uint64_t id = client.id;
  const int64_t used_ms = client.last_use_ms;
  sockets.visit(used_ms + 100'000);
  CHECK(ended.empty());
  sockets.visit(used_ms + 1'000'000);
  CHECK(ended == Ids{id});
}

TEST_CASE_FIXTURE(LoopRig, "output waits until the other nodes know of a subscription") {
  client.has_news = true;
  nodes_know = false;
  CHECK(ask(client, "EXISTS k\r\n") == "");
  nodes_know = true;
  sockets.end_turn(client);
  CHECK(received(client) == ":0\r\n");
}

TEST_CASE_FIXTURE(LoopRig, "replies before one of another node are deferred, but not for ever") {
  client.out.append("+OK\r\n");
  client.pending.add(home.make_place(), false, {});
  sockets.end_turn(client, /*may_defer=*/true);
  CHECK(received(client) == "");
  for (int64_t ms = 0; (ms = sockets.send_deferred()) != INT64_MAX;) {
    ::usleep(static_cast<useconds_t>(ms) * 1000);
  }
  CHECK(received(client) == "+OK\r\n");
}

TEST_CASE_FIXTURE(LoopRig, "clients are offered to another thread only while there is a surplus") {
  sockets.end_turn(client);
  clients.set_surplus(1);
  sockets.end_turn(client);
  CHECK(offered == Ids{client.id});
}

}  // namespace dyno::client_sockets_test
