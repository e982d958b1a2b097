// SPDX-License-Identifier: Apache-2.0
//
// How the limits of a user pause and refuse its connections.
#include "src/network/loop/user_throttle.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::user_throttle_test {

using Outcome = UserThrottle::Outcome;

struct Rig : LoopRig {
  void limit(std::string_view rule) {
    REQUIRE(process.acl.set("u", Words{"on", "nopass", "+@all", "~*", rule}) == "");
    client.permissions = process.acl.find("u");
  }
  // Sends requests at one instant, until one has to wait.
  void exhaust() {
    limit("max-requests=100");
    for (int sent = 0; throttle.admit(client, get, kNowUs) == Outcome::kRuns; ++sent) {
      REQUIRE(sent < 100);
      client.share.note_request(1);
    }
    REQUIRE(client.paused);
  }

  static constexpr int64_t kNowUs = 10'000'000;
  const Words get{"GET", "k"};
};

TEST_CASE_FIXTURE(Rig, "a connection beyond the user's number is refused") {
  limit("max-connections=1");
  Client& second = connect();
  second.permissions = client.permissions;
  CHECK(throttle.admit(client, get, kNowUs) == Outcome::kRuns);
  CHECK(throttle.admit(second, get, kNowUs) == Outcome::kTooManyConnections);
  CHECK(!throttle.has_paused());
}

TEST_CASE_FIXTURE(Rig, "a client beyond a rate is resumed when its request is paid for") {
  exhaust();
  Client& paused_otherwise = connect();
  queue.pause(paused_otherwise);
  // The first call is a look, at which all ask again.
  CHECK(throttle.resume_due(kNowUs) == 0);
  CHECK(throttle.admit(client, get, kNowUs) == Outcome::kPaused);
  CHECK(throttle.resume_due(kNowUs + 500) == 10);
  CHECK(client.paused);
  CHECK(throttle.resume_due(kNowUs + 10'000) == 0);
  CHECK(throttle.admit(client, get, kNowUs + 10'000) == Outcome::kRuns);
  CHECK(!client.paused);
  CHECK(paused_otherwise.paused);
  CHECK(!throttle.has_paused());
}

}  // namespace dyno::user_throttle_test
