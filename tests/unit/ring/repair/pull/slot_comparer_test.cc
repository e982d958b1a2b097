// SPDX-License-Identifier: Apache-2.0
//
// Which slots count as different, in a demanded pull and in the background.
#include "ring/repair/pull/slot_comparer.h"

#include <doctest/doctest.h>

#include "tests/support/pull_parts.h"
#include "tests/support/small_ring.h"

namespace dyno::slot_comparer_test {
namespace {

const SlotIndex kSlot = slot_of(token_of("key", 0));

struct Example : PullParts {
  // The peer says that the key's slot differs. Returns whether it is to be listed.
  bool look(SlotComparer& comparer) {
    REQUIRE(comparer.ask(now, questions));
    REQUIRE(asked().size() == 1);
    return !comparer.take_digests(now, {.differ = {kSlot}}).slots.empty();
  }

  RegisterStore store{1};
  const SlotChunk chunk{tokens_of(kSlot), {kSlot}};
};

TEST_CASE_FIXTURE(Example, "only the slots of ranges that differ are compared one by one") {
  SlotComparer comparer(store, /*is_background=*/false, {}, counts);
  comparer.add({{0, last_token_of(1)}, {0, 1}});
  comparer.add({{first_token_of(2), last_token_of(3)}, {2, 3}});
  REQUIRE(comparer.ask(now, questions));
  CHECK(asked().at(0).as<Ranges>().ranges.size() == 2);
  comparer.take_ranges({.differ = {1}});
  CHECK(comparer.slots_left() == 2);
  REQUIRE(comparer.ask(now, questions));
  const auto digests = asked().at(0).as<Digests>();
  CHECK(!digests.live_only);
  CHECK(digests.slots.at(0).slot == 2);
  // What was not asked about, or is said twice, is ignored.
  CHECK(comparer.take_digests(now, {.differ = {3, 9, 3}}).slots == std::vector<SlotIndex>{3});
  CHECK(!comparer.ask(now, questions));
  CHECK(!comparer.begin_next_look());
}

TEST_CASE_FIXTURE(Example, "in the background a slot has to differ at every look") {
  SlotComparer comparer(store, /*is_background=*/true, {}, counts);
  comparer.add(chunk);
  for (int i = 1; i < SlotComparer::kLooks; ++i) {
    CHECK(!look(comparer));
    CHECK(comparer.begin_next_look() == SlotComparer::kNextLookUs);
  }
  SUBCASE("and is listed then") {
    CHECK(look(comparer));
  }
  SUBCASE("and for longer if it keeps changing") {
    store.registers["key"] = {256, "v"};
    CHECK(!look(comparer));
    CHECK(comparer.begin_next_look() == SlotComparer::kNextHotLookUs);
    now.mono_us += SlotComparer::kHotUs;
    CHECK(look(comparer));
  }
  CHECK(counts.slots_differed == 1);
}

TEST_CASE_FIXTURE(Example, "a slot that differed before, and has changed, is left to the streams") {
  SlotComparer comparer(store, /*is_background=*/true, chunk.slots, counts);
  comparer.add(chunk);
  store.registers["key"] = {256, "v"};
  do {
    CHECK(!look(comparer));
  } while (comparer.begin_next_look());
  CHECK(counts.slots_busy == 1);
  CHECK(comparer.differed() == chunk.slots);
}

}  // namespace
}  // namespace dyno::slot_comparer_test
