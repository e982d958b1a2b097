// SPDX-License-Identifier: Apache-2.0
//
// Shelved deadlines, and the digest that is kept up over them, against a plain map.
#include "engine/replica/record/shelved_deadlines.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>

namespace dyno::shelved_deadlines_test {
namespace {

// Returns in how many steps the deadlines were few.
int check_against_model(uint32_t fields) {
  const DigestHash hash(7);
  std::mt19937 random(1);
  int few = 0;
  ShelvedDeadlines kept;
  std::map<std::string, ShelvedDeadlines::Deadline> model;
  for (Stamp stamp = 1; stamp < 5000; ++stamp) {
    const std::string field = random() % fields == 0 ? "" : std::to_string(random() % fields);
    const bool is_there = model.contains(field);
    const auto expected = is_there ? std::optional(model[field]) : std::nullopt;
    REQUIRE(kept.find(field) == expected);
    REQUIRE(kept.find_timed(field) == (is_there && expected->at_ms >= 0 ? expected : std::nullopt));
    if (is_there && random() % 2 == 0) {
      kept.erase(field);
      model.erase(field);
    } else {
      // So rare that at times none has a time.
      const int64_t at_ms = random() % 20 == 0 ? INT64_MAX >> random() % 64 : -1;
      model[field] = {stamp, at_ms, at_ms >= 0 && random() % 2 == 0};
      CHECK(kept.put(field, model[field]) == !is_there);
    }
    few += kept.as_few() != nullptr ? 1 : 0;
    std::map<std::string, ShelvedDeadlines::Deadline> seen;
    const auto see = [&](auto name, const auto& each) { CHECK(seen.emplace(name, each).second); };
    REQUIRE(kept.visit_next(SIZE_MAX, see));
    REQUIRE(seen == model);
    REQUIRE(kept.size() == model.size());
    if (stamp < 100) continue;
    Digest walked;
    for (const auto& [name, deadline] : model) {
      walked += hash.term(1, hash.element(name), deadline.stamp, 2);
    }
    REQUIRE(kept.digest(hash, 1, 2) == walked);
  }
  return few;
}

TEST_CASE("deadlines that come, change and go") {
  (void)check_against_model(30);
}

TEST_CASE("so few that they change their form again and again") {
  const int few = check_against_model(3);
  CHECK(few > 500);
  CHECK(few < 4500);
}

TEST_CASE("a few move into the table when there is no room for another") {
  ShelvedDeadlines kept;
  const auto field = [](Stamp stamp) { return std::string(20, 'f') + std::to_string(stamp); };
  for (Stamp stamp = 1; stamp <= 9; ++stamp) {
    REQUIRE(kept.put(field(stamp), {stamp}));
    CHECK((kept.as_few() != nullptr) == (stamp < 9));
  }
  for (Stamp stamp = 1; stamp <= 9; ++stamp) CHECK(kept.find(field(stamp))->stamp == stamp);
  ShelvedDeadlines long_named;
  REQUIRE(long_named.put(std::string(256, 'f'), {1}));
  CHECK(long_named.find(std::string(256, 'f'))->stamp == 1);
}

}  // namespace
}  // namespace dyno::shelved_deadlines_test
