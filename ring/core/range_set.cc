// SPDX-License-Identifier: Apache-2.0
#include "ring/core/range_set.h"

#include <algorithm>
#include <iterator>

namespace dyno {
namespace {

// Calls visit() with each range that both have, while it returns true.
void visit_common(std::span<const TokenRange> a, std::span<const TokenRange> b, const auto& visit) {
  for (size_t i = 0, j = 0; i < a.size() && j < b.size();) {
    const Token first = std::max(a[i].first, b[j].first);
    const Token last = std::min(a[i].last, b[j].last);
    if (first <= last && !visit(TokenRange{first, last})) return;
    a[i].last < b[j].last ? ++i : ++j;
  }
}

}  // namespace

RangeSet united(std::span<const TokenRange> a, std::span<const TokenRange> b) {
  RangeSet all;
  std::ranges::merge(a, b, std::back_inserter(all), {}, &TokenRange::first, &TokenRange::first);
  RangeSet joined;
  for (const TokenRange& range : all) {
    if (joined.empty() || uint64_t{joined.back().last} + 1 < range.first) {
      joined.push_back(range);
    } else {
      joined.back().last = std::max(joined.back().last, range.last);
    }
  }
  return joined;
}

RangeSet intersected(std::span<const TokenRange> a, std::span<const TokenRange> b) {
  RangeSet common;
  visit_common(a, b, [&common](TokenRange range) {
    common.push_back(range);
    return true;
  });
  return common;
}

RangeSet without(std::span<const TokenRange> a, std::span<const TokenRange> b) {
  RangeSet rest;
  uint64_t next = 0;
  for (const TokenRange& range : b) {
    if (next < range.first) rest.push_back({static_cast<Token>(next), range.first - 1});
    next = uint64_t{range.last} + 1;
  }
  if (next <= kAllTokens.last) rest.push_back({static_cast<Token>(next), kAllTokens.last});
  return intersected(a, rest);
}

bool intersect(std::span<const TokenRange> a, std::span<const TokenRange> b) {
  bool is_any = false;
  visit_common(a, b, [&is_any](TokenRange) { return !(is_any = true); });
  return is_any;
}

uint64_t token_count(std::span<const TokenRange> ranges) {
  uint64_t count = 0;
  for (const TokenRange& range : ranges) count += uint64_t{range.last} - range.first + 1;
  return count;
}

}  // namespace dyno
