// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/cuts.h"

#include <utility>
#include <vector>

namespace dyno::timeseries {

Stamp Cuts::stamp_of(TimeRange range) const {
  const auto at = spans_.lower_bound(range.last);
  return at != spans_.end() && at->second.first <= range.first ? at->second.stamp : 0;
}

void Cuts::forget(TimeRange range) {
  for (auto at = spans_.lower_bound(range.first);
       at != spans_.end() && at->second.first <= range.last;) {
    if (at->second.first < range.first) spans_.emplace(range.first - 1, at->second);
    if (at->first > range.last) return void(at->second.first = range.last + 1);
    at = spans_.erase(at);
  }
}

bool Cuts::add(TimeRange range, Stamp stamp) {
  std::vector<TimeRange> gaps;
  bool has_rest = true;
  for_each(range, [&, last = range.last](TimeRange later, Stamp other) {
    if (other < stamp) return;
    if (later.first > range.first) gaps.push_back({range.first, later.first - 1});
    has_rest = later.last < last;
    if (has_rest) range.first = later.last + 1;
  });
  if (has_rest) gaps.push_back(range);
  for (const TimeRange gap : gaps) {
    forget(gap);
    spans_.emplace(gap.last, Span{gap.first, stamp});
  }
  return !gaps.empty();
}

}  // namespace dyno::timeseries
