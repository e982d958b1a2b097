// SPDX-License-Identifier: Apache-2.0
//
// How long a node stays for a replica that copies from it.
#include "src/peers/members/shutdown_hold.h"

#include <doctest/doctest.h>

namespace dyno::shutdown_hold_test {

using Verdict = ShutdownHold::Verdict;
constexpr int64_t kStepUs = ShutdownHold::kStalledUs - 1;

TEST_CASE("it stays while pulls are answered, up to the limit") {
  ShutdownHold hold(0, 10 * kStepUs);
  for (uint32_t i = 1; i < 10; ++i) CHECK(hold.look(i * kStepUs, {true, i}) == Verdict::kStay);
  CHECK(hold.look(10 * kStepUs, {true, 10}) == Verdict::kTimeIsUp);
  CHECK(hold.look(0, {}) == Verdict::kNotNeeded);
}

TEST_CASE("it listens for a moment while a replica is absent") {
  ShutdownHold hold(0, 10 * kStepUs);
  CHECK(hold.look(ShutdownHold::kAbsentUs - 1, {.has_absent = true}) == Verdict::kListen);
  CHECK(hold.look(ShutdownHold::kAbsentUs, {.has_absent = true}) == Verdict::kNotNeeded);
}

TEST_CASE("hints are progress only while they get fewer") {
  ShutdownHold hold(0, 10 * kStepUs);
  CHECK(hold.look(0, {true, 0, 900}) == Verdict::kStay);
  CHECK(hold.look(2 * kStepUs, {true, 0, 800}) == Verdict::kStay);
  CHECK(hold.look(3 * kStepUs, {true, 0, 850}) == Verdict::kStay);
  CHECK(hold.look(4 * kStepUs, {true, 0, 800}) == Verdict::kStalled);
}

}  // namespace dyno::shutdown_hold_test
