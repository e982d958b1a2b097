// SPDX-License-Identifier: Apache-2.0
//
// The records that queued frames and dirty slots become.
#include "src/storage/log/record_writer.h"

#include <doctest/doctest.h>

#include "src/storage/log/record_names.h"
#include "tests/support/stored_node.h"

namespace dyno::record_writer_test {
namespace {

TEST_CASE_FIXTURE(StoredNode, "each key of a frame gets its own record, and the clock is stored") {
  node("MSET {a}1 one {a}2 two");
  REQUIRE(writer.write(take_frames(), {}, /*sync=*/false).why == "");
  CHECK(stored("{a}1") == "one");
  CHECK(stored("{a}2") == "two");
  CHECK(stamp_of_bytes(record(record_names::kClock)) == node.replica.clock().last());
  CHECK(writer.unsynced().changed[slot_of_key("a")]);
  REQUIRE(writer.write({}, {}, /*sync=*/true).why == "");
  CHECK(writer.unsynced().changed.none());
}

TEST_CASE_FIXTURE(StoredNode, "a flush and a replaced slot remove what the store has") {
  node("SET flushed 1");
  node("FLUSHALL");
  node("SET replaced 1");
  node("SET kept 1");
  FrameQueue queue = take_frames();
  queue.append({.replaced = slot_of_key("replaced")});
  REQUIRE(writer.write(queue, {}, false).why == "");
  CHECK(writer.take_flushed());
  CHECK(!writer.take_flushed());
  CHECK(stored("flushed") == "");
  CHECK(stored("replaced") == "");
  CHECK(stored("kept") == "1");
}

TEST_CASE_FIXTURE(StoredNode, "a failure names the batch to repeat, whose slots stay clean") {
  node("SET key 1");
  faults->failing_appends = 1;
  const RecordWriter::Failure failure = writer.write(take_frames(), {}, false);
  CHECK(failure.why != "");
  CHECK(failure.batch == 0);
  CHECK(writer.unsynced().changed.none());
}

TEST_CASE_FIXTURE(StoredNode, "only the dirty slots are written from memory") {
  node("MSET dirty 1 other 2");
  DirtySlots slots;
  slots.add(slot_of_key("dirty"), /*erases=*/false);
  REQUIRE(writer.write_slots(store, slots, 0) == "");
  CHECK(stored("dirty") == "1");
  CHECK(stored("other") == "");
}

}  // namespace
}  // namespace dyno::record_writer_test
