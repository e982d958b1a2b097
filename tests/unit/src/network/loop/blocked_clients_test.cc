// SPDX-License-Identifier: Apache-2.0
//
// The ways in which the wait of a blocking command ends.
#include "src/network/loop/blocked_clients.h"

#include <doctest/doctest.h>

#include "engine/execution/blocking.h"
#include "tests/support/loop_rig.h"

namespace dyno::blocked_clients_test {

struct Rig : LoopRig {
  Rig() {
    REQUIRE(ask(client, "BLPOP q 100\r\nEXISTS q\r\n") == "");
    REQUIRE(stats.blocked_clients == 1);
  }
  std::string after_wait() {
    turn();
    CHECK(stats.blocked_clients == 0);
    CHECK(blocked.sleep_ms(now_ms) == INT64_MAX);
    return received(client);
  }
};

TEST_CASE_FIXTURE(Rig, "a served client gets its element, and its pipeline goes on") {
  engine("RPUSH q x");
  CHECK(after_wait() == "*2\r\n$1\r\nq\r\n$1\r\nx\r\n:0\r\n");
}

TEST_CASE_FIXTURE(Rig, "a wait times out when the millisecond of its deadline is over") {
  const int64_t deadline_ms = client.waiter->end_ms();
  CHECK(blocked.sleep_ms(deadline_ms) == 1);
  blocked.time_out(deadline_ms);
  CHECK(client.waiter != nullptr);
  blocked.time_out(deadline_ms + 1);
  CHECK(after_wait() == "*-1\r\n:0\r\n");
}

TEST_CASE_FIXTURE(Rig, "an element that is on its way is not lost to the timeout") {
  engine("RPUSH q x");
  blocked.time_out(INT64_MAX);
  CHECK(after_wait() == "*2\r\n$1\r\nq\r\n$1\r\nx\r\n:0\r\n");
}

TEST_CASE_FIXTURE(Rig, "CLIENT UNBLOCK may end it with an error") {
  REQUIRE(client.facts.claim_waiter());
  blocked.unblock(client, Unblocking::kError);
  CHECK(after_wait() == "-" + std::string(kUnblocked) + "\r\n:0\r\n");
}

TEST_CASE_FIXTURE(Rig, "a client that has left takes no element") {
  sockets.close(client, CloseReason::kAsked);
  engine("RPUSH q x");
  CHECK(engine("LLEN q") == ":1\r\n");
  CHECK(after_wait() == "");
}

TEST_CASE_FIXTURE(LoopRig, "a pop on the ring counts as blocked, once") {
  blocked.begin_ring_pop(client);
  CHECK(stats.blocked_clients == 1);
  blocked.end_ring_pop(client);
  blocked.forget(client);
  CHECK(stats.blocked_clients == 0);
  CHECK(!client.facts.has_unclaimed_pop);
}

}  // namespace dyno::blocked_clients_test
