// SPDX-License-Identifier: Apache-2.0
//
// When a process that peers refuse waits, and when it gives up.
#include "ring/membership/admission.h"

#include <doctest/doctest.h>

namespace dyno::admission_test {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

Now at(int64_t us) {
  return {kSecondUs + us, 0};
}

TEST_CASE("a refusal delays the start for a while, and only without any link") {
  Admission admission;
  CHECK_FALSE(admission.look(at(0), false).is_postponed);
  admission.turned_away(at(0), /*has_data=*/false);
  CHECK(admission.look(at(0), false).is_postponed);
  CHECK_FALSE(admission.look(at(0), false).is_kept_out);
  admission.link_up(1);
  CHECK_FALSE(admission.look(at(1), false).is_postponed);
  admission.link_down();
  CHECK(admission.look(at(Admission::kSilenceUs), false).is_postponed);
  CHECK_FALSE(admission.look(at(Admission::kSilenceUs + 1), false).is_postponed);
}

TEST_CASE("a refusal by a peer with data keeps the node out, even if others accept it") {
  Admission admission;
  admission.link_up(1);
  admission.turned_away(at(0), /*has_data=*/true);
  CHECK(admission.look(at(0), false).is_kept_out);
  CHECK_FALSE(admission.look(at(Admission::kSilenceUs + 1), false).is_kept_out);
}

TEST_CASE("a process yields to a younger one at once") {
  Admission admission;
  admission.place_taken(/*for_good=*/true);
  CHECK(admission.is_superseded());
  CHECK(admission.is_displaced());
}

TEST_CASE("a process waits only so long for an older one to end") {
  Admission admission;
  for (int64_t us = 0; us <= Admission::kRefusedUs; us += kSecondUs) {
    admission.place_taken(/*for_good=*/false);
    CHECK(admission.look(at(us), false).is_postponed);
  }
  CHECK(admission.is_displaced());
  CHECK_FALSE(admission.is_superseded());
  bool stays = false;
  SUBCASE("it stays") {
    stays = true;
    admission.place_taken(/*for_good=*/false);
  }
  SUBCASE("it ends") {
    admission.link_up(1);
  }
  (void)admission.look(at(Admission::kRefusedUs + kSecondUs), false);
  CHECK(admission.is_superseded() == stays);
  CHECK(admission.is_displaced() == stays);
}

TEST_CASE(
    "a list is wrong if more nodes contradict it than accept it, before the node has joined") {
  Admission admission;
  admission.link_up(1);
  admission.set_contradicts(2, true);
  admission.set_contradicts(3, true);
  (void)admission.look(at(0), false);
  (void)admission.look(at(Admission::kOutvotedUs - 1), false);
  CHECK_FALSE(admission.has_wrong_list());
  bool is_wrong = false;
  SUBCASE("nothing changes") {
    is_wrong = true;
  }
  SUBCASE("a tie") {
    admission.set_contradicts(3, false);
  }
  SUBCASE("it has been in the ring") {
    (void)admission.look(at(Admission::kOutvotedUs - 1), true);
  }
  (void)admission.look(at(Admission::kOutvotedUs), false);
  CHECK(admission.has_wrong_list() == is_wrong);
}

TEST_CASE("a flush from before the ring must not reach older data") {
  Admission admission;
  admission.note_early_flush(first_stamp_of(kStampEpochMs + 100));
  admission.met_data(kStampEpochMs + 100);
  CHECK_FALSE(admission.would_flush_others());
  admission.met_data(kStampEpochMs + 99);
  admission.met_data(kStampEpochMs + 200);
  CHECK(admission.would_flush_others());
}

}  // namespace
}  // namespace dyno::admission_test
