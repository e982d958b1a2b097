// SPDX-License-Identifier: Apache-2.0
//
// Replies keep the order of their requests.
#include "src/routing/requests/client_replies.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::client_replies_test {

TEST_CASE_FIXTURE(RoutingRig, "a reply waits for earlier ones, and counts meanwhile") {
  const ReplyPlace first = replies.add_place(client, false, {});
  CHECK(replies.refuse(client, "ERR no") == Take::kTaken);
  CHECK(turn().empty());
  CHECK(replies.bytes() == 9);
  replies.settle(client.id, first, ":1\r\n");
  CHECK(turn() == ":1\r\n-ERR no\r\n");
}

TEST_CASE_FIXTURE(RoutingRig, "each client is handed its replies once in a turn") {
  Client& other = home.connect();
  for (Client* each : {&client, &other, &client}) (void)replies.refuse(*each, "ERR no");
  replies.flush();
  replies.flush();
  CHECK(home.handed_over == std::vector<uint64_t>{client.id, other.id});
}

TEST_CASE_FIXTURE(RoutingRig, "CLIENT REPLY SKIP drops one reply, and passes over a barrier") {
  client.reply_mode = ReplyMode::kSkipThis;
  replies.settle(client.id, replies.add_barrier(client), {});
  (void)replies.refuse(client, "ERR skipped");
  (void)replies.refuse(client, "ERR shown");
  CHECK(turn() == "-ERR shown\r\n");
}

}  // namespace dyno::client_replies_test
