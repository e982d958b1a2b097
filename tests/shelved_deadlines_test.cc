// SPDX-License-Identifier: Apache-2.0
//
// Shelved deadlines, and the digest that is kept up over them, against a plain map.
#include "engine/replica/shelved_deadlines.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>

namespace dyno {
namespace {

TEST_CASE("deadlines that come, change and go") {
  const DigestHash hash(7);
  std::mt19937 random(1);
  ShelvedDeadlines kept;
  std::map<std::string, ShelvedDeadlines::Deadline> model;
  for (Stamp stamp = 1; stamp < 5000; ++stamp) {
    const std::string field = std::to_string(random() % 30);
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
    if (stamp < 100) continue;
    Digest walked;
    for (const auto& [name, deadline] : model) {
      walked += hash.term(1, hash.element(name), deadline.stamp, 2);
    }
    REQUIRE(kept.digest(hash, 1, 2) == walked);
  }
}

}  // namespace
}  // namespace dyno
