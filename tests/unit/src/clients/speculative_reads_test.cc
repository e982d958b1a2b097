// SPDX-License-Identifier: Apache-2.0
//
// Which reads of a pipeline are read again, and what an owner tells of its atomic writes.
#include "src/clients/speculative_reads.h"

#include <doctest/doctest.h>

#include <array>

#include "src/peers/serving/atomic_write_times.h"

namespace dyno::speculative_reads_test {
namespace {

constexpr Token kKey = 7;
constexpr Token kNear = 8;
constexpr Token kFar = Token{1} << 31;

TEST_CASE("only a write after a later read in another group makes the reads stale") {
  SpeculativeReads reads;
  reads.add({.position = 1, .group = 5, .taken_us = 100, .token = kKey});
  reads.add({.position = 2, .group = 6, .taken_us = 200, .token = kFar});
  CHECK_FALSE(reads.note_seen(0, 4, 99));
  CHECK_FALSE(reads.note_seen(0, 5, 199));
  CHECK_FALSE(reads.note_seen(2, 6, 300));
  CHECK(reads.note_seen(0, 5, 200));
  CHECK_FALSE(reads.note_seen(0, 5, 200));
  reads.drop_first();
  CHECK(reads.are_stale());
  reads.drop_first();
  CHECK_FALSE(reads.are_stale());
}

TEST_CASE("a write makes the reads of its key final, or waits for one of several keys") {
  SpeculativeReads reads;
  reads.add({.position = 1, .token = kKey});
  reads.add({.position = 2, .token = kNear});
  CHECK(reads.admit_write(std::array{kKey, kFar}));
  REQUIRE(reads.all().size() == 1);
  CHECK(reads.all().front().position == 2);
  reads.add({.position = 3, .token = kKey, .tokens = {kKey, kFar}});
  CHECK(reads.admit_write(std::array{kFar + 1}));
  CHECK_FALSE(reads.admit_write(std::array{kFar}));
}

TEST_CASE("keys are quiet since the last atomic write of their slots") {
  AtomicWriteTimes times;
  const std::array keys = {RequestKey{0, "key", kKey}};
  CHECK(times.quiet_us(500, keys) == UINT32_MAX);
  times.note(100, std::array{slot_of(kKey)});
  times.note(300, std::array{slot_of(kFar)});
  CHECK(times.quiet_us(500, keys) == 400);
  times.note(450, {});
  times.note(400, {});
  CHECK(times.quiet_us(500, keys) == 50);
  const AtomicWrite own = times.note(480, std::array{slot_of(kKey)});
  CHECK(times.quiet_us(500, keys) == 20);
  CHECK(times.quiet_us(500, keys, own) == 50);
}

}  // namespace
}  // namespace dyno::speculative_reads_test
