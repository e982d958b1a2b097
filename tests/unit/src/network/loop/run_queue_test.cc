// SPDX-License-Identifier: Apache-2.0
//
// Which clients have their turn, and how pauses end.
#include "src/network/loop/run_queue.h"

#include <doctest/doctest.h>

#include "tests/support/idle_home.h"

namespace dyno::run_queue_test {

struct Rig {
  NetworkStats stats;
  RunQueue queue{stats};
  IdleHome home;
  Client a{home, -1, "", "", false};
  Client b{home, -1, "", "", false};

  std::vector<Client*> next_turn() {
    queue.begin_serving();
    std::vector<Client*> served(queue.serving().begin(), queue.serving().end());
    queue.end_serving();
    return served;
  }
};

TEST_CASE_FIXTURE(Rig, "clients are served once each, in order, and may return for the next turn") {
  for (Client* client : {&b, &a, &b}) queue.schedule(*client);
  queue.begin_serving();
  CHECK(std::ranges::equal(queue.serving(), std::vector{&b, &a}));
  CHECK(!queue.has_scheduled());
  queue.schedule(a);
  queue.end_serving();
  CHECK(next_turn() == std::vector{&a});
}

TEST_CASE_FIXTURE(Rig, "only those that are ready are resumed") {
  queue.pause(a);
  queue.pause(b);
  queue.resume_if([this](const Client& client) { return &client == &b; });
  CHECK(!may_run(a));
  CHECK(may_run(b));
  CHECK(next_turn() == std::vector{&b});
  queue.resume(b);
  queue.resume_all();
  CHECK(next_turn() == std::vector{&a});
  CHECK(!queue.has_paused());
}

TEST_CASE_FIXTURE(Rig, "a postponed client counts as blocked until it is resumed or leaves") {
  queue.postpone(a);
  queue.postpone(b);
  queue.schedule(b);
  CHECK(stats.blocked_clients == 2);
  queue.resume(a);
  queue.forget(b);
  CHECK(stats.blocked_clients == 0);
  queue.resume_all();
  CHECK(next_turn() == std::vector{&a});
}

}  // namespace dyno::run_queue_test
