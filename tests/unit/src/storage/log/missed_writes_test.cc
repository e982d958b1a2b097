// SPDX-License-Identifier: Apache-2.0
//
// What is kept for a disk that fails.
#include "src/storage/log/missed_writes.h"

#include <doctest/doctest.h>

#include <string>

#include "src/storage/log/foreign_flushes.h"

namespace dyno::missed_writes_test {
namespace {

struct Missing {
  Missing() { missed.begin(0); }

  void set(std::string_view name, size_t bytes) {
    const std::string value(bytes, 'v');
    FrameWriter frame;
    frame.add(0, name, {.kind = FactKind::kValue, .stamp = make_stamp(1, 0, 1), .value = value});
    add(frame.finish(), std::nullopt);
  }
  void add(std::string_view frame, std::optional<SlotIndex> replaced) {
    missed.add({{&frame, 1}, replaced});
  }
  bool is_dirty(std::string_view name) {
    return missed.slots().changed[hash_key(name, rule).slot()];
  }

  const HashRule rule{0};
  MissedWrites missed{rule};
};

TEST_CASE_FIXTURE(Missing, "beyond the limit only slots are kept, until the outage ends") {
  set("first", MissedWrites::kLaterBytesMax);
  set("second", 1);
  CHECK(!is_dirty("first"));
  CHECK(is_dirty("second"));
  CHECK(missed.take_frames().byte_count() > MissedWrites::kLaterBytesMax);
  set("third", 1);
  CHECK(is_dirty("third"));
  missed.end();
  set("fourth", 1);
  CHECK(missed.slots().changed.none());
  CHECK(missed.byte_count() != 0);
}

TEST_CASE_FIXTURE(Missing, "a gap knows which slots were erased, and which ranges were held") {
  set("key", 1);
  add({}, 7);
  add(order_to_keep_flushes({{10, 30}}), FrameQueue::kForeignSlots);
  missed.keep_only_slots();
  add(order_to_keep_flushes({{20, 40}}), FrameQueue::kForeignSlots);
  add(order_to_keep_flushes({{5, 6}}, 3), FrameQueue::kForeignSlots);
  CHECK(missed.byte_count() == 0);
  CHECK(is_dirty("key"));
  CHECK(missed.slots().erased.count() == 1);
  CHECK(missed.slots().erased[7]);
  CHECK(missed.held_ranges() == std::map<int, RangeSet>{{-1, {{20, 30}}}, {3, {{5, 6}}}});
  const auto is_seven = [](SlotIndex slot) { return slot == 7; };
  CHECK(!missed.are_all_slots(is_seven));
  missed.keep_slots_if(is_seven);
  CHECK(missed.are_all_slots(is_seven));
}

}  // namespace
}  // namespace dyno::missed_writes_test
