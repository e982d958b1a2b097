// SPDX-License-Identifier: Apache-2.0
//
// How the steps of a pull grow and shrink, and when the next is due.
#include "ring/repair/pull/pull_throttle.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"

namespace dyno::pull_throttle_test {
namespace {

struct Example : PullParts {
  // Returns how many questions the step might have had.
  size_t pull(size_t answered_bytes) {
    const size_t count = throttle.begin_pulls(/*continues_pieces=*/false).questions;
    throttle.note_answer(answered_bytes, 1);
    throttle.adapt_pulls(/*was_piece=*/false);
    return count;
  }
};

TEST_CASE_FIXTURE(Example, "steps double while their answers are small, and halve if too large") {
  for (size_t count = 1; count <= PullThrottle::kSmallAtOnce; count *= 2) CHECK(pull(100) == count);
  CHECK(pull(2 * PullLimits::kFlightBytes) == PullThrottle::kSmallAtOnce);
  CHECK(pull(100) == PullThrottle::kSmallAtOnce / 2);
  CHECK(throttle.begin_pulls(/*continues_pieces=*/true).questions == 1);
  CHECK(pull(100) == PullThrottle::kPullsAtOnce);
}

TEST_CASE_FIXTURE(Example, "lists grow likewise, and never become fewer than at first") {
  for (const size_t bytes : {size_t{0}, budget.listed_bytes(), budget.listed_bytes()}) {
    (void)throttle.begin_lists();
    throttle.note_answer(bytes, 0);
    throttle.adapt_lists();
    CHECK(throttle.begin_lists().questions == (bytes == 0 ? 2 : 1) * PullThrottle::kListsAtOnce);
  }
}

TEST_CASE_FIXTURE(Example, "many pulls share the room of a few") {
  CHECK(throttle.room_bytes(PullThrottle::kPullsAtOnce) == PullLimits::kFlightBytes);
  CHECK(throttle.room_bytes(4 * PullThrottle::kPullsAtOnce) == PullLimits::kFlightBytes / 4);
}

TEST_CASE_FIXTURE(Example, "a step is followed by the time that its bytes take at the rate") {
  options.bytes_per_second = 1'000'000;
  now.mono_us = 50;
  (void)pull(1000);
  CHECK(throttle.end_step(now, 0, kNever) == 50);
  (void)pull(30'000);
  CHECK(throttle.end_step(now, 0, kNever) == 30'050);
  CHECK(throttle.end_step(now, 0, 2000) == 2050);
}

}  // namespace
}  // namespace dyno::pull_throttle_test
