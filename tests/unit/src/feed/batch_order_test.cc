// SPDX-License-Identifier: Apache-2.0
//
// The order of a feed's batches, also when the clocks of its sources are wrong.
#include "src/feed/batch_order.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "src/feed/slot_digests.h"

namespace dyno {
namespace {

// A change of the key that is the first letter of `name`. Transaction 0 is none.
std::string batch_at(int64_t time_us, std::string_view name, uint64_t transaction = 0) {
  std::string changes;
  FeedChange{.kind = FeedChange::Kind::kCommands, .key = name.substr(0, 1), .body = name}.append_to(
      &changes);
  FeedBatch batch{.time_us = time_us, .changes = changes};
  if (transaction != 0) batch.part_of = TransactionId{1, transaction};
  std::string bytes;
  batch.append_to(&bytes);
  return bytes;
}

struct TwoSources {
  // What is passed on: the names of the changes, with a bar after those that are atomic.
  std::string round(std::string first = "", std::string second = "") {
    REQUIRE(order.add(0, std::move(first), 0));
    REQUIRE(order.add(1, std::move(second), 0));
    std::string passed;
    REQUIRE(order.end_round([&](const FeedBatch& batch) {
      std::string_view changes = batch.changes;
      while (const auto change = FeedChange::take(&changes)) passed += change->body;
      passed += '|';
      return true;
    }));
    return passed;
  }

  BatchOrder order{2};
};

TEST_CASE("batch order: the digest of a slot does not overtake a transaction that it covers") {
  const auto in_slot = [](const std::string& bytes) {
    std::string_view rest = bytes;
    FeedBatch batch = FeedBatch::take(&rest).value();
    std::string notes;
    SlotDigests::Note{.slot = 7, .digest = 1}.append_to(&notes);
    batch.notes = notes;
    std::string noted;
    batch.append_to(&noted);
    return noted;
  };
  TwoSources feed;
  CHECK(feed.round(in_slot(batch_at(1, "a1", 1)) + in_slot(batch_at(2, "b1")) + batch_at(3, "c1"),
                   batch_at(4, "d1", 1))
            .empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "c1|a1b1d1|");
}

TEST_CASE("batch order: batches go by their times, also across rounds") {
  TwoSources feed;
  CHECK(feed.round(batch_at(1, "a1"), batch_at(3, "b1")).empty());
  CHECK(feed.round(batch_at(2, "a2")).empty());
  CHECK(feed.round() == "a1|");
  CHECK(feed.order.passed() == 0);
  CHECK(feed.round() == "a2|b1|");
  CHECK(feed.order.passed() == 4);
}

TEST_CASE("batch order: a transaction waits for a part that is two rounds later") {
  TwoSources feed;
  CHECK(feed.round(batch_at(1, "a1", 7) + batch_at(2, "c1")).empty());
  CHECK(feed.round().empty());
  CHECK(feed.round("", batch_at(5, "b1", 7)) == "c1|");
  CHECK(feed.order.passed() == 0);
  CHECK(feed.round().empty());
  CHECK(feed.round() == "a1b1|");
}

TEST_CASE("batch order: with wrong clocks, a key's later changes join its transaction") {
  TwoSources feed;
  CHECK(feed.round(batch_at(1, "a1", 7) + batch_at(2, "a2") + batch_at(3, "a3", 8),
                   batch_at(100, "b1", 7) + batch_at(101, "d1") + batch_at(102, "e1", 8))
            .empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "d1|a1a2a3b1e1|");
}

TEST_CASE("batch order: an aborted batch is dropped, and a truncated one refused") {
  TwoSources feed;
  std::string aborted = batch_at(1, "a1", 7);
  aborted[0] |= FeedBatch::kIsAborted;
  CHECK(feed.round(aborted + batch_at(2, "a2")).empty());
  CHECK(feed.round().empty());
  CHECK(feed.round() == "a2|");
  const std::string whole = batch_at(3, "a3");
  for (size_t size = 1; size < whole.size(); ++size) {
    CHECK_FALSE(feed.order.add(0, whole.substr(0, size), 0));
  }
}

}  // namespace
}  // namespace dyno
