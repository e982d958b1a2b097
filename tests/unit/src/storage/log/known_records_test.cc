// SPDX-License-Identifier: Apache-2.0
//
// What a directory may say of its data, at each step of a write.
#include "src/storage/log/known_records.h"

#include <doctest/doctest.h>

#include "tests/support/stored_node.h"

namespace dyno::known_records_test {
namespace {

constexpr Stamp kEarly = first_stamp_of(kStampEpochMs + 1000);
constexpr Stamp kLate = first_stamp_of(kStampEpochMs + 2000);

TEST_CASE("a stamp is promised only once it is kept") {
  KnownRecords known;
  known.begin({kEarly});
  CHECK(known.raise(kLate, 0) == kEarly);
  CHECK(known.is_news(known.wanted()));
  known.note_written(known.wanted());
  CHECK(!known.is_news(known.wanted()));
  CHECK(known.raise(kLate, 0) == kEarly);
  known.note_kept();
  CHECK(known.raise(kLate, 0) == kLate);
}

TEST_CASE("what a disk has lost is written again") {
  KnownRecords known;
  known.begin({kEarly, 0, {.born = 7}});
  (void)known.raise(kLate, kEarly);
  known.note_written(known.wanted());
  known.note_lost();
  RocksStore::Batch batch;
  known.add_known(known.wanted(), &batch);
  KnownData read;
  REQUIRE(read.read(records_in(batch)["known"]));
  CHECK(read.complete == kLate);
  CHECK(read.horizon == kEarly);
  CHECK(records_in(batch)["born"] == "7");
}

TEST_CASE("the horizon goes ahead of the data only as far as the written data is complete") {
  KnownRecords known;
  known.begin({kEarly});
  RocksStore::Batch batch;
  known.add_horizon(kLate, &batch);
  CHECK(records_in(batch)["known"] == KnownData{kEarly, kEarly}.bytes());
}

TEST_CASE("a drop is in every write until later data is kept") {
  KnownRecords known;
  known.begin({kEarly});
  known.set_lineage({.dropped = kEarly, .was_stale = true});
  CHECK(known.is_due(known.wanted()));
  RocksStore::Batch during;
  known.add_dropped(&during);
  CHECK(stamp_of_bytes(records_in(during)["dropped"]) == kEarly);
  known.note_written({kLate});
  known.note_kept();
  RocksStore::Batch after;
  known.add_dropped(&after);
  CHECK(records_in(after).empty());
}

}  // namespace
}  // namespace dyno::known_records_test
