// SPDX-License-Identifier: Apache-2.0
//
// When a node counts as loading, and what it says of its progress.
#include "src/peers/members/loading.h"

#include <doctest/doctest.h>

namespace dyno::loading_test {

TEST_CASE("a node loads until it is ready, and again when it is filled anew") {
  constexpr int64_t kReadyUs = 30 + Loading::kReadyAfterUs;
  Loading loading(0);
  CHECK(loading.is_on(0));
  loading.look(10, {.state = NodeState::kLoading}, 400);
  loading.look(20, {.state = NodeState::kLoading}, 100);
  CHECK(loading.share() == 0.75);
  loading.look(30, {.state = NodeState::kNormal}, 0);
  CHECK((loading.is_on(kReadyUs - 1) && !loading.is_ready(kReadyUs - 1)));
  CHECK((!loading.is_on(kReadyUs) && loading.is_ready(kReadyUs)));
  loading.look(kReadyUs, {.state = NodeState::kStandby}, 0);
  CHECK((!loading.is_on(kReadyUs) && !loading.is_ready(kReadyUs)));
  loading.look(kReadyUs + 1, {.state = NodeState::kRefilling}, 50);
  CHECK(loading.is_on(kReadyUs + 1));
  CHECK(loading.share() == 0);
  CHECK(loading.began_us() == kReadyUs + 1);
}

TEST_CASE("a node that leaves before it is filled has not loaded") {
  Loading loading(0);
  loading.look(10, {.state = NodeState::kLeaving}, 0);
  CHECK(loading.is_on(20));
}

}  // namespace dyno::loading_test
