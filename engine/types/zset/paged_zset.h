// SPDX-License-Identifier: Apache-2.0
//
// A paged sorted set (pages.h): translates between the ranks of the whole set, those of the members
// in its tree, and its pages.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/types/shared/pages.h"
#include "engine/types/zset/zset.h"

namespace dyno {

// A view, guarded by the lock of the key's slot.
class PagedZSet {
 public:
  explicit PagedZSet(LargeZSet& set) : tree_(set.tree), pages_(*set.pages) {}

  [[nodiscard]] static Boundary boundary(double score, std::string_view member);
  // Where a bound (btree.h) divides the members.
  [[nodiscard]] static Boundary boundary(const ScoreBound& bound);
  [[nodiscard]] Boundary boundary(const LexBound& bound) const;

  // The members in the tree that lie below the boundary.
  [[nodiscard]] static uint64_t here_below(const BTree& tree, const Boundary& boundary);
  [[nodiscard]] uint64_t here_below(const Boundary& boundary) const {
    return here_below(tree_, boundary);
  }
  // All that do. REQUIRES: it divides no page that is away.
  [[nodiscard]] uint64_t count_below(const Boundary& boundary) const;

  [[nodiscard]] Pages::Span span_of(RankRange members) const;
  // The rank in the tree of the first. REQUIRES: none of them is within a page that is away.
  [[nodiscard]] uint64_t locate(RankRange members) const;

  // A member in memory is about to get this score, or to lose it.
  void change(double score, std::string_view member);

 private:
  const BTree& tree_;
  Pages& pages_;
};

}  // namespace dyno
