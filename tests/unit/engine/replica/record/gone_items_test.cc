// SPDX-License-Identifier: Apache-2.0
//
// The digest of a list's tombstones that is kept up is the one that a walk over them gives.
#include "engine/replica/record/gone_items.h"

#include <doctest/doctest.h>

#include <random>

#include "tests/support/replica_node.h"

namespace dyno::gone_items_test {
namespace {

TEST_CASE("ranges that overlap, at both ends, with inserted items and a floor") {
  const ReplicaNode node(1);
  const DigestHash& hash = node.replica.hash();
  for (uint32_t seed = 1; seed <= 50; ++seed) {
    std::mt19937 random(seed);
    auto below = [&](uint32_t end) { return static_cast<uint32_t>(random() % end); };
    ListRecord kept;
    ListRecord walked;
    for (int step = 0; step < 200; ++step) {
      ItemId first{.head = below(2) == 0, .index = below(60), .stamp = 10 + below(6)};
      if (below(5) == 0) first = {first.head, first.index, first.stamp, 1 + below(3), 99};
      const uint32_t count = first.is_pushed() ? 1 + below(8) : 1;
      for (ListRecord* list : {&kept, &walked}) {
        (void)add_gone_items(hash, *list, first, count);
        if (step == 50) std::swap(list->dead, list->dying);
      }
      const Stamp floor = step < 150 ? 11 : 13;
      walked.gone.reset();
      REQUIRE(gone_items_digest(hash, kept, floor) == gone_items_digest(hash, walked, floor));
    }
    CHECK(kept.gone->digest != Digest{});
    ListRecord later;
    for (const ItemIds* ids : {&kept.dead, &kept.dying}) {
      for (size_t i = 0; i < ids->size(); ++i) {
        if (ids->at(i).stamp >= 13) (void)add_gone_items(hash, later, ids->at(i), 1);
      }
    }
    CHECK(gone_items_digest(hash, later, 0) == kept.gone->digest);
  }
}

}  // namespace
}  // namespace dyno::gone_items_test
