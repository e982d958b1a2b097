// SPDX-License-Identifier: Apache-2.0
//
// A vector with two ends against a std::deque.
#include "engine/replica/record/two_ended_vector.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <random>

namespace dyno::two_ended_vector_test {
namespace {

TEST_CASE("it holds what a deque does") {
  std::mt19937 random(1);
  TwoEndedVector<int> vector;
  std::deque<int> model;
  for (int i = 0; i < 5000; ++i) {
    const size_t at = random() % (model.size() + 1);
    const auto place = model.begin() + static_cast<ptrdiff_t>(at);
    if (at == model.size() || random() % 2 == 0) {
      vector.insert(at, i);
      model.insert(place, i);
    } else {
      vector.erase(at);
      model.erase(place);
    }
    REQUIRE(std::equal(vector.begin(), vector.end(), model.begin(), model.end()));
  }
}

TEST_CASE("a queue does not grow, in either direction") {
  for (bool at_front : {true, false}) {
    TwoEndedVector<int> queue;
    for (int i = 0; i < 10'000; ++i) {
      queue.insert(at_front ? 0 : queue.size(), i);
      if (queue.size() > 100) queue.erase(at_front ? 100 : 0);
      REQUIRE(queue.capacity() <= 500);
    }
  }
}

}  // namespace
}  // namespace dyno::two_ended_vector_test
