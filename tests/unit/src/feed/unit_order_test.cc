// SPDX-License-Identifier: Apache-2.0
//
// The order of a feed's units, also when the clocks of its sources are wrong.
#include "src/feed/unit_order.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/feed/slot_digests.h"

namespace dyno {
namespace {

// A change of the key that is the first letter of `name`. Transaction 0 is none.
std::string unit_at(int64_t time_us, std::string_view name, uint64_t transaction = 0) {
  std::string changes;
  FeedChange{.kind = FeedChange::Kind::kCommands, .key = name.substr(0, 1), .body = name}.append_to(
      &changes);
  FeedUnit unit{.time_us = time_us, .changes = changes};
  if (transaction != 0) unit.part_of = TransactionId{1, transaction};
  std::string bytes;
  unit.append_to(&bytes);
  return bytes;
}

struct TwoSources {
  // What is passed on: the names of the changes, with a bar after those that are atomic.
  std::string round(std::string first = "", std::string second = "") {
    REQUIRE(order.add(0, std::move(first), 0));
    REQUIRE(order.add(1, std::move(second), 0));
    std::string passed;
    REQUIRE(order.end_round([&](const FeedUnit& unit) {
      std::string_view changes = unit.changes;
      while (const auto change = FeedChange::take(&changes)) passed += change->body;
      passed += '|';
      return true;
    }));
    return passed;
  }

  UnitOrder order{2};
};

TEST_CASE("unit order: the digest of a slot does not overtake a transaction that it covers") {
  const auto in_slot = [](const std::string& bytes) {
    std::string_view rest = bytes;
    FeedUnit unit = FeedUnit::take(&rest).value();
    std::string notes;
    SlotDigests::Note{.slot = 7, .digest = 1}.append_to(&notes);
    unit.notes = notes;
    std::string noted;
    unit.append_to(&noted);
    return noted;
  };
  TwoSources feed;
  CHECK(feed.round(in_slot(unit_at(1, "a1", 1)) + in_slot(unit_at(2, "b1")) + unit_at(3, "c1"),
                   unit_at(4, "d1", 1))
            .empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "c1|a1b1d1|");
}

TEST_CASE("unit order: units go by their times, also across rounds") {
  TwoSources feed;
  CHECK(feed.round(unit_at(1, "a1"), unit_at(3, "b1")).empty());
  CHECK(feed.round(unit_at(2, "a2")).empty());
  CHECK(feed.round() == "a1|");
  CHECK(feed.order.passed() == 0);
  CHECK(feed.round() == "a2|b1|");
  CHECK(feed.order.passed() == 4);
}

TEST_CASE("unit order: a transaction waits for a part that is two rounds later") {
  TwoSources feed;
  CHECK(feed.round(unit_at(1, "a1", 7) + unit_at(2, "c1")).empty());
  CHECK(feed.round().empty());
  CHECK(feed.round("", unit_at(5, "b1", 7)) == "c1|");
  CHECK(feed.order.passed() == 0);
  CHECK(feed.round().empty());
  CHECK(feed.round() == "a1b1|");
}

TEST_CASE("unit order: with wrong clocks, a key's later changes join its transaction") {
  TwoSources feed;
  CHECK(feed.round(unit_at(1, "a1", 7) + unit_at(2, "a2") + unit_at(3, "a3", 8),
                   unit_at(100, "b1", 7) + unit_at(101, "d1") + unit_at(102, "e1", 8))
            .empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "d1|a1a2a3b1e1|");
}

TEST_CASE("unit order: an aborted unit is dropped, and a truncated one refused") {
  TwoSources feed;
  std::string aborted = unit_at(1, "a1", 7);
  aborted[0] |= FeedUnit::kIsAborted;
  CHECK(feed.round(aborted + unit_at(2, "a2")).empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "a2|");
  const std::string whole = unit_at(3, "a3");
  for (size_t size = 1; size < whole.size(); ++size) {
    CHECK_FALSE(feed.order.add(0, whole.substr(0, size), 0));
  }
}

}  // namespace
}  // namespace dyno
