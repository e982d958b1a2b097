// SPDX-License-Identifier: Apache-2.0
//
// What a log knows of its entries, and of the writes that others may lack.
#include "ring/consensus/log/raft_log.h"

#include <doctest/doctest.h>

#include "ring/consensus/log/unsettled_stamps.h"
#include "tests/support/log_parts.h"

namespace dyno::raft_log_test {
namespace {

uint64_t common(const std::vector<uint64_t>& some, const std::vector<uint64_t>& others) {
  RaftLog a;
  RaftLog b;
  append_entries(a, some);
  append_entries(b, others);
  const uint64_t index = common_prefix(a.history(), a.last(), b.history(), b.last());
  CHECK(common_prefix(b.history(), b.last(), a.history(), a.last()) == index);
  return index;
}

TEST_CASE("two logs are equal up to the shorter stretch of their last common term") {
  CHECK(common({1, 1, 2}, {1, 1, 2, 2, 5}) == 3);
  CHECK(common({1, 1, 1, 3}, {1, 2, 2}) == 1);
  CHECK(common({1, 2, 4}, {1, 2, 3}) == 2);
  CHECK(common({1}, {2}) == 0);
  CHECK(common({}, {1}) == 0);
}

TEST_CASE("a trimmed entry leaves its term behind, and a truncated one nothing") {
  RaftLog log;
  append_entries(log, {1, 1, 2, 3, 3});
  log.trim(2);
  CHECK((log.base() == 2 && log.term_at(1) == 1 && log.at(3)->term == 2));
  CHECK(log.truncate(3).size() == 2);
  CHECK((log.last() == 3 && log.last_term() == 2 && log.term_at(4) == 0));
  CHECK(log.history() == std::vector<TermStart>{{1, 1}, {2, 3}});
  log.reset(7, {{1, 1}, {4, 6}, {5, 8}});
  CHECK((log.base() == 7 && log.last() == 7 && log.last_term() == 4));
}

TEST_CASE("old terms are forgotten, but never those of entries that are held") {
  RaftLog log;
  for (uint64_t term = 1; term <= 100; ++term) append_entry(log, term);
  log.trim(50);
  CHECK(log.term_at(1) == 0);
  for (uint64_t index = 50; index <= 100; ++index) CHECK(log.term_at(index) == index);
}

TEST_CASE("only entries that are held count as bytes") {
  RaftLog log;
  for (int i = 0; i < 3; ++i) append_entry(log, 1, std::string(1000, 'x'));
  const uint64_t one = log.bytes_between(0, 1);
  CHECK(one > 1000);
  log.trim(1);
  CHECK(log.bytes_between(0, 9) == 2 * one);
  CHECK(log.bytes_between(3, 2) == 0);
}

TEST_CASE("the oldest stamp that is owed is that of any later entry with writes") {
  UnsettledStamps unsettled;
  unsettled.add({.index = 1, .stamp = 30, .frames = "x"});
  unsettled.add({.index = 2, .stamp = 20, .frames = "x"});
  unsettled.add({.index = 3, .stamp = 0});
  unsettled.add({.index = 4, .stamp = 40, .frames = "x"});
  CHECK((unsettled.oldest_after(0) == 20 && unsettled.oldest_after(2) == 40));
  CHECK(unsettled.oldest_after(4) == UnsettledStamps::kNone);
  unsettled.truncate(1);
  CHECK((unsettled.oldest_after(0) <= 30 && unsettled.oldest_after(1) == UnsettledStamps::kNone));
  unsettled.settle(1);
  CHECK(unsettled.oldest_after(0) == UnsettledStamps::kNone);
}

TEST_CASE("of very many entries it may be told too old, but never too new") {
  constexpr uint64_t kCount = 10'000;
  UnsettledStamps unsettled;
  for (uint64_t i = 1; i <= kCount; ++i) unsettled.add({.index = i, .stamp = i, .frames = "x"});
  for (uint64_t i = 0; i < kCount; i += 97) CHECK(unsettled.oldest_after(i) <= i + 1);
  CHECK(unsettled.oldest_after(kCount - 1) == kCount);
}

}  // namespace
}  // namespace dyno::raft_log_test
