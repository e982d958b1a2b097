// SPDX-License-Identifier: Apache-2.0
//
// The digest of shelved deadlines that is kept up is the one that a walk over them gives.
#include "engine/replica/shelved_deadlines.h"

#include <doctest/doctest.h>

#include <random>

namespace dyno {
namespace {

TEST_CASE("deadlines that come, change and go") {
  const DigestHash hash(7);
  std::mt19937 random(1);
  ShelvedDeadlines kept;
  for (Stamp stamp = 1; stamp < 1000; ++stamp) {
    const std::string field = std::to_string(random() % 30);
    const bool is_there = kept.all().contains(field);
    if (is_there && random() % 2 == 0) {
      kept.erase(field);
    } else {
      CHECK(kept.put(field, {.stamp = stamp}) == !is_there);
    }
    if (stamp < 100) continue;
    Digest walked;
    for (const auto& [name, deadline] : kept.all()) {
      walked += hash.term(1, hash.element(name), deadline.stamp, 2);
    }
    REQUIRE(kept.digest(hash, 1, 2) == walked);
  }
}

}  // namespace
}  // namespace dyno
