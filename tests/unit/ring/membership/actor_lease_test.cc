// SPDX-License-Identifier: Apache-2.0
//
// When a process may count as its rack's actor: the rules of ring/membership/actor_lease.h, one by
// one.
#include "ring/membership/actor_lease.h"

#include <doctest/doctest.h>

namespace dyno::actor_lease_test {
namespace {

constexpr int64_t kTermMs = ActorLease::kTermMs;
constexpr int64_t kWaitMs = kTermMs + HybridClock::kLeadMaxMs;

Stamp at(int64_t ms) {
  return first_stamp_of(kStampEpochMs + ms);
}

struct Example {
  // Lets time pass. What is not held back keeps up with the clock.
  Stamp pass(int64_t ms) {
    Stamp until = 0;
    for (const int64_t end_ms = now_ms + ms; now_ms < end_ms;) {
      facts.clock = at(now_ms += 100);
      if (peers_up == 2) facts.earliest_mark = facts.clock;
      if (peers_up >= 1) facts.latest_mark = facts.clock;
      if (publishes) facts.known_by_all = facts.clock;
      until = lease.look(facts);
    }
    return until;
  }
  void acquire() {
    REQUIRE(pass(kWaitMs) == 0);
    const Stamp until = pass(200);
    REQUIRE(until == at(now_ms + kTermMs));
  }

  ActorLease lease;
  ActorLease::Facts facts{.born = at(1)};
  int64_t now_ms = 1000;
  int peers_up = 2;
  bool publishes = true;
};

TEST_CASE("a lease needs all peers to begin, and one to go on") {
  Example e;
  e.peers_up = 1;
  CHECK(e.pass(60'000) == 0);
  e.peers_up = 2;
  e.acquire();
  e.peers_up = 1;
  e.lease.peer_restarted();
  const Stamp until = e.pass(60'000);
  CHECK(until == at(e.now_ms + kTermMs));
  e.peers_up = 0;
  CHECK(e.pass(kTermMs) == until);
  CHECK(e.pass(100) == 0);
  e.peers_up = 1;
  CHECK(e.pass(60'000) == 0);
  e.peers_up = 2;
  e.acquire();
}

TEST_CASE("it waits for the writes of the predecessors") {
  Example e;
  e.pass(kTermMs);
  e.publishes = false;
  CHECK(e.pass(60'000) == 0);
  e.publishes = true;
  CHECK(e.pass(100) != 0);
}

TEST_CASE("the wait begins again when a peer restarts, or is given up") {
  Example e;
  e.pass(kTermMs);
  e.lease.peer_restarted();
  e.acquire();

  Example other;
  other.pass(kTermMs);
  other.peers_up = 1;
  other.facts.earliest_mark = 0;
  CHECK(other.pass(60'000) == 0);
}

TEST_CASE("marks do not renew a lease that has run out while the clock stood still") {
  Example e;
  e.acquire();
  e.facts.latest_mark = at(e.now_ms + 60'000);
  CHECK(e.lease.look(e.facts) == 0);
}

TEST_CASE("data of another birth needs another lease") {
  Example e;
  e.acquire();
  e.facts.born = at(2);
  e.acquire();
}

}  // namespace
}  // namespace dyno::actor_lease_test
