// SPDX-License-Identifier: Apache-2.0
//
// The bounds of groups never hide a slot that is due: against a plain list, and beside a thread.
#include "engine/keyspace/slot_deadlines.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <random>
#include <thread>
#include <vector>

namespace dyno::slot_deadlines_test {
namespace {

TEST_CASE("the first due slot of any range is that of a plain search") {
  constexpr uint32_t kUsed = std::min<uint32_t>(300, kSlotCount);
  const auto deadlines = std::make_unique<SlotDeadlines>();
  std::vector<int64_t> plain(kUsed, SlotDeadlines::kNever);
  std::mt19937 random(7);
  for (int step = 0; step < 50'000; ++step) {
    const auto slot = static_cast<SlotIndex>(random() % kUsed);
    if (random() % 8 == 0) {
      const auto at_ms = static_cast<int64_t>(random() % 1000);
      deadlines->bring_forward(slot, at_ms);
      plain[slot] = std::min(plain[slot], at_ms);
    } else {
      deadlines->clear(slot);
      plain[slot] = SlotDeadlines::kNever;
    }
    const auto from = static_cast<uint32_t>(random() % kUsed);
    const auto end = static_cast<uint32_t>(from + random() % (kUsed - from + 1));
    const auto now_ms = static_cast<int64_t>(random() % 300);
    uint32_t due = from;
    while (due < end && plain[due] > now_ms) ++due;
    REQUIRE(deadlines->first_due(from, end, now_ms) == due);
  }
}

TEST_CASE("a time that is set while its group is counted anew is not lost") {
  const auto deadlines = std::make_unique<SlotDeadlines>();
  std::atomic<bool> ends{false};
  std::atomic<uint64_t> looks{0};
  // Slot 63 keeps the bound low, so that each look at the others counts it anew.
  deadlines->bring_forward(63, 20);
  std::thread looker([&] {
    for (; !ends; ++looks) (void)deadlines->first_due(0, 63, 20);
  });
  int lost = 0;
  for (int round = 0; round < 200 && lost == 0; ++round) {
    deadlines->bring_forward(0, 10);
    for (const uint64_t seen = looks; looks < seen + 2;) std::this_thread::yield();
    if (deadlines->first_due(0, 63, 10) != 0) ++lost;
    deadlines->clear(0);
    for (const uint64_t seen = looks; looks < seen + 2;) std::this_thread::yield();
  }
  ends = true;
  looker.join();
  CHECK(lost == 0);
}

}  // namespace
}  // namespace dyno::slot_deadlines_test
