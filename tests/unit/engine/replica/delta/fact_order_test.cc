// SPDX-License-Identifier: Apache-2.0
//
// Sorting facts by short keys gives the order that their whole identities have.
#include "engine/replica/delta/fact_order.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <random>
#include <string>
#include <vector>

#include "engine/replica/delta/delta_kinds.h"

namespace dyno::fact_order_test {
namespace {

TEST_CASE("facts of all kinds, whose elements differ early, late, or only in their length") {
  std::mt19937 random(1);
  for (size_t count = 0; count < 400; ++count) {
    std::deque<std::string> elements;
    std::vector<Fact> facts(count);
    Stamp stamp = 0;
    for (Fact& fact : facts) {
      fact.kind = static_cast<FactKind>(1 + random() % static_cast<int>(FactKind::kOtherType));
      fact.stamp = fact.total.stamp = ++stamp;
      const unsigned parts = row_of(fact.kind).parts;
      if ((parts & kPartType) != 0) fact.type = static_cast<Type>(random() % 2);
      if ((parts & kPartSum) != 0) fact.total.actor = random() % 2;
      if (is_of_item(fact))
        fact.item = {random() % 2 == 0, random() % 2 == 0 ? 0U : 1U, random() % 3};
      if ((parts & kPartElement) == 0) continue;
      std::string& element = elements.emplace_back(random() % 3 * 7, 'a');
      while (random() % 3 != 0) element += "\0a\xff"[random() % 3];
      fact.element = element;
    }
    std::vector<Fact> expected = facts;
    std::sort(expected.begin(), expected.end(), [](const Fact& a, const Fact& b) {
      return identity_of(a) != identity_of(b) ? identity_of(a) < identity_of(b) : beats(a, b);
    });
    sort_facts(facts);
    REQUIRE(facts == expected);
  }
}

}  // namespace
}  // namespace dyno::fact_order_test
