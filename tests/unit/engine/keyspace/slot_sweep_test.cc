// SPDX-License-Identifier: Apache-2.0
//
// Deferred work on slots: nobody sees a slot before it is done, or waits for the other slots.
#include "engine/keyspace/slot_sweep.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <mutex>
#include <string>
#include <thread>

#include "engine/keyspace/keyspace.h"

namespace dyno::slot_sweep_test {
namespace {

constexpr SlotIndex kLast = kSlotCount - 1;

struct Swept {
  Swept() { keyspace.lock_all(); }

  Keyspace keyspace{HashRule(1)};
  SlotSweep& sweep = keyspace.sweep();
  std::vector<SlotIndex> order;
};

TEST_CASE_FIXTURE(Swept, "each slot gets its works in their order, before it is unlocked") {
  std::vector<std::string> done(kSlotCount);
  for (const char name : {'a', 'b'}) {
    sweep.defer([&, name](SlotIndex index) {
      done[index] += keyspace.slot(index).lock.is_locked() ? name : '?';
    });
  }
  CHECK(done[0].empty());
  keyspace.unlock_all();
  CHECK(std::ranges::count(done, "ab") == kSlotCount);
  CHECK(!keyspace.slot(kLast).lock.is_locked());
}

TEST_CASE_FIXTURE(Swept, "another thread does much work, and begins where somebody waits") {
  std::function<void()> task;
  sweep.set_aside([&](std::function<void()> given) { task = std::move(given); });
  sweep.defer([&](SlotIndex index) { order.push_back(index); });
  sweep.release(/*is_much=*/true);
  CHECK(order.empty());
  SlotLock& lock = keyspace.slot(kLast).lock;
  std::thread client([&] { const std::lock_guard waits(lock); });
  while (!lock.is_awaited()) std::this_thread::yield();
  task();
  client.join();
  sweep.await();
  REQUIRE(order.size() == kSlotCount);
  CHECK(order[1] == kLast);
}

}  // namespace
}  // namespace dyno::slot_sweep_test
