// SPDX-License-Identifier: Apache-2.0
#include "engine/types/zset/paged_zset.h"

#include <bit>
#include <cmath>
#include <string>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr uint64_t kSign = uint64_t{1} << 63;

// The inverse of BTree::ordered().
double score_of(uint64_t order) {
  return std::bit_cast<double>((order & kSign) != 0 ? order ^ kSign : ~order);
}

}  // namespace

Boundary PagedZSet::boundary(double score, std::string_view member) {
  return {BTree::ordered(score), std::string(member)};
}

// An open end divides no page, so that none has to be read for it.
Boundary PagedZSet::boundary(const ScoreBound& bound) {
  if (bound.score == -HUGE_VAL && !bound.keeps_equal) return {};
  if (bound.score == HUGE_VAL && bound.keeps_equal) return Boundary::last();
  return {BTree::ordered(bound.score) + (bound.keeps_equal ? 1 : 0)};
}

// Ranges of texts presume that all scores are equal, so that of any member will do.
Boundary PagedZSet::boundary(const LexBound& bound) const {
  if (bound.end == LexBound::End::kLeast) return {};
  if (bound.end == LexBound::End::kGreatest) return Boundary::last();
  PageDirectory& directory = pages_.directory();
  Boundary found{directory.empty() ? BTree::ordered(tree_.at(0)->score) : directory[{}].first_order,
                 std::string(bound.text)};
  if (bound.keeps_equal) found.text.push_back('\0');
  return found;
}

uint64_t PagedZSet::here_below(const BTree& tree, const Boundary& boundary) {
  if (boundary.order < BTree::ordered(-HUGE_VAL)) return 0;
  if (boundary.order > BTree::ordered(HUGE_VAL)) return tree.size();
  return tree.count_below(MemberBound{score_of(boundary.order), boundary.text, false});
}

uint64_t PagedZSet::count_below(const Boundary& boundary) const {
  const PageDirectory& directory = pages_.directory();
  const Pages::Span divided = directory.overlapping(boundary, boundary);
  DYNO_CHECK(directory.away_in(divided) == 0);
  return here_below(boundary) + directory.away_before(divided.begin);
}

Pages::Span PagedZSet::span_of(RankRange members) const {
  auto ends_before = [&](const Page& page, uint64_t away) {
    return here_below(page.end) + away + (page.is_away() ? page.count : 0) <= members.first;
  };
  auto begins_before = [&](const Page& page, uint64_t away) {
    return here_below(page.begin) + away < members.first + members.count;
  };
  return {pages_.directory().find(ends_before), pages_.directory().find(begins_before)};
}

uint64_t PagedZSet::locate(RankRange members) const {
  const Pages::Span span = span_of(members);
  DYNO_CHECK(pages_.directory().away_in(span) == 0);
  return members.first - pages_.directory().away_before(span.begin);
}

void PagedZSet::change(double score, std::string_view member) {
  const Pages::Span span = pages_.directory().holding(boundary(score, member));
  if (pages_.directory().away_in(span) == 0) pages_.dissolve(span);
}

// --- What ZSetView and ZSet leave to it ---------------------------------------------------------

uint64_t ZSetView::away() const {
  return large().pages->away();
}

uint64_t ZSetView::count_paged(const ScoreBound& bound) const {
  return PagedZSet(large()).count_below(PagedZSet::boundary(bound));
}

uint64_t ZSetView::count_paged(const LexBound& bound) const {
  const PagedZSet paged(large());
  return paged.count_below(paged.boundary(bound));
}

uint64_t ZSetView::locate_paged(uint64_t first, uint64_t count) const {
  return PagedZSet(large()).locate({first, count});
}

}  // namespace dyno
