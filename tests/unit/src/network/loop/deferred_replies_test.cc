// SPDX-License-Identifier: Apache-2.0
//
// Which replies wait for the rest of their batch, and for how long.
#include "src/network/loop/deferred_replies.h"

#include <doctest/doctest.h>

#include "tests/support/idle_home.h"

namespace dyno::deferred_replies_test {

struct Rig {
  IdleHome home;
  Client client{home, -1, "", "", false};
  DeferredReplies deferred;
};

TEST_CASE_FIXTURE(Rig, "replies wait only for others that follow soon") {
  client.out.append("+OK\r\n");
  CHECK(!DeferredReplies::is_worthwhile(client));
  client.pending.add(home.make_place(), false, {});
  CHECK(DeferredReplies::is_worthwhile(client));
  client.waits_on_ring = true;
  CHECK(!DeferredReplies::is_worthwhile(client));
  client.paused = client.awaits_disk = true;
  CHECK(DeferredReplies::is_worthwhile(client));
  client.subscribed = true;
  CHECK(!DeferredReplies::is_worthwhile(client));
}

TEST_CASE_FIXTURE(Rig, "a deferral is due once, and the loop does not wake before that") {
  constexpr int64_t kDueUs = 100 + DeferredReplies::kDeferralUs;
  client.id = 7;
  deferred.add(client, 100);
  CHECK(client.replies_due_us == kDueUs);
  CHECK(!deferred.take_due(kDueUs - 1));
  CHECK(deferred.sleep_ms(kDueUs - 1500) == 2);
  const auto due = deferred.take_due(kDueUs);
  REQUIRE(due);
  CHECK(due->client == 7);
  CHECK(due->due_us == kDueUs);
  CHECK(deferred.sleep_ms(kDueUs) == INT64_MAX);
}

}  // namespace dyno::deferred_replies_test
