// SPDX-License-Identifier: Apache-2.0
//
// The directory of a collection's pages and the index of its members, beside plain models.
#include "engine/types/shared/page_directory.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <vector>

#include "engine/types/shared/member_index.h"

namespace dyno::page_directory_test {
namespace {

// Page n covers the orders from 10 n up to 10 n + 7.
Page page_at(uint64_t n) {
  Page page;
  page.begin = {10 * n};
  page.end = {10 * n + 7};
  page.count = static_cast<uint32_t>(1 + n % 5);
  return page;
}

}  // namespace

TEST_CASE("the directory counts what is away, however pages come and go") {
  constexpr uint64_t kPages = 2000;
  std::mt19937_64 random(1);
  PageDirectory directory;
  std::map<uint64_t, bool> is_away;
  size_t most = 0;
  for (int step = 0; step < 20'000; ++step) {
    const uint64_t n = random() % kPages;
    if (random() % 100 == 0) {
      const uint64_t end = n + random() % (random() % 10 == 0 ? 600 : 5);
      directory.erase(directory.overlapping({10 * n}, {10 * end}));
      is_away.erase(is_away.lower_bound(n), is_away.lower_bound(end));
    } else if (is_away.emplace(n, false).second) {
      directory.insert(page_at(n));
    } else {
      is_away[n] = !is_away[n];
      directory.set_state(directory.holding({10 * n + 6}).begin,
                          is_away[n] ? Page::State::kAway : Page::State::kCopied);
    }
    most = std::max(most, is_away.size());
    if (step % 100 != 0) continue;
    uint64_t away = 0;
    PageDirectory::Place place;
    for (const auto& [number, is] : is_away) {
      REQUIRE(directory.at_or_after({10 * number}) == place);
      REQUIRE(directory.away_before(place) == away);
      away += is ? page_at(number).count : 0;
      place = directory.next(place);
    }
    REQUIRE(place == directory.end());
    REQUIRE(directory.away() == away);
  }
  CHECK(most > 1000);
}

TEST_CASE("a page holds its beginning but not its end, and neither divides it") {
  PageDirectory directory;
  directory.insert(page_at(1));
  auto is_found = [](PageDirectory::Span span) { return span.begin != span.end; };
  for (uint64_t order = 9; order <= 18; ++order) {
    CAPTURE(order);
    CHECK(is_found(directory.holding({order})) == (order >= 10 && order < 17));
    CHECK(is_found(directory.overlapping({order}, {order})) == (order > 10 && order < 17));
  }
  CHECK(is_found(directory.overlapping({10, "a"}, {10, "a"})));
}

TEST_CASE("the index finds the pages of members by their positions") {
  constexpr uint32_t kPositions = 20'000;  // So few that members share them.
  std::mt19937 random(2);
  MemberIndex index;
  struct Added {
    uint32_t handle;
    std::vector<uint32_t> positions;
  };
  std::map<uint64_t, Added> pages;
  for (int step = 0; step < 3000; ++step) {
    // Towards the end the index is emptied.
    const uint64_t n = step < 2700 ? random() % 300 : static_cast<uint64_t>(step - 2700);
    if (const auto known = pages.find(n); known != pages.end()) {
      index.erase(known->second.handle, known->second.positions);
      pages.erase(known);
    } else if (step < 2700) {
      std::vector<uint32_t> positions{UINT32_MAX};
      for (int i = 0; i < 50; ++i) positions.push_back(random() % kPositions);
      pages[n] = {index.add({n}, positions), positions};
    }
    const uint32_t first = step % 50 == 0 ? UINT32_MAX : random() % kPositions;
    const uint64_t end = uint64_t{first} + 1 + random() % 100;
    std::set<uint64_t> expected;
    for (const auto& [number, added] : pages) {
      for (uint32_t position : added.positions) {
        if (position >= first && position < end) expected.insert(number);
      }
    }
    std::set<uint64_t> found;
    index.for_each(first, end, [&](const Boundary& begin) { found.insert(begin.order); });
    REQUIRE(found == expected);
  }
  CHECK(pages.empty());
}

}  // namespace dyno::page_directory_test
