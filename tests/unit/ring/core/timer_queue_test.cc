// SPDX-License-Identifier: Apache-2.0
//
// When requests are due: the order of timers, against a model, and what happens to old ones.
#include "ring/core/timer_queue.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <set>
#include <vector>

namespace dyno::timer_queue_test {

using dyno::kNever;
using dyno::TimerQueue;

TEST_CASE("timers come out by time, in whatever order they were added") {
  TimerQueue timers;
  CHECK(timers.next_us() == kNever);
  std::mt19937_64 random(7);
  std::multimap<int64_t, uint64_t> expected;
  int64_t now_us = 0;
  for (uint64_t id = 1; id <= 5000; ++id) {
    now_us += static_cast<int64_t>(random() % 10);
    // Most wait equally long, some much shorter.
    const int64_t at_us = now_us + (random() % 8 == 0 ? static_cast<int64_t>(random() % 900) : 900);
    timers.add(at_us, id);
    expected.emplace(at_us, id);
    while (timers.next_us() <= now_us) {
      CHECK(timers.next_us() == expected.begin()->first);
      const int64_t due_us = timers.next_us();
      const uint64_t taken = timers.take_next();
      const auto [first, last] = expected.equal_range(due_us);
      const auto found =
          std::find_if(first, last, [&](auto& each) { return each.second == taken; });
      REQUIRE(found != last);
      expected.erase(found);
    }
  }
  CHECK(timers.empty() == expected.empty());
}

TEST_CASE("what has ended leaves the front at once, and the rest when it is most of all") {
  TimerQueue timers;
  std::set<uint64_t> alive;
  for (uint64_t id = 1; id <= 3000; ++id) {
    timers.add(static_cast<int64_t>(id % 2 == 0 ? 10 : 1000 + id), id);
    alive.insert(id);
  }
  auto is_alive = [&](uint64_t id) { return alive.contains(id); };
  alive.erase(1);
  timers.forget(alive.size(), is_alive);
  CHECK(timers.next_us() == 10);
  alive = {2999};
  timers.forget(alive.size(), is_alive);
  CHECK(timers.next_us() == 1000 + 2999);
  CHECK(timers.take_next() == 2999);
  CHECK(timers.empty());
}

}  // namespace dyno::timer_queue_test
