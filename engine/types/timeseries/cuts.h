// SPDX-License-Identifier: Apache-2.0
//
// The ranges of time from which samples were removed, each time with its latest removal.
#pragma once

#include <cstddef>

#include "engine/memory/containers.h"
#include "engine/replica/delta/stamp.h"
#include "engine/types/timeseries/sample.h"

namespace dyno::timeseries {

class Cuts {
 public:
  [[nodiscard]] bool empty() const { return spans_.empty(); }
  // Not 0 if all of the range was removed at once, and no part of it later.
  [[nodiscard]] Stamp stamp_of(TimeRange range) const;
  // Calls visit(TimeRange, Stamp) for what was removed within the range, by ascending time.
  template <class Visit>
  void for_each(TimeRange range, Visit&& visit) const {
    for (auto at = spans_.lower_bound(range.first);
         at != spans_.end() && at->second.first <= range.last; ++at) {
      visit(range.within({at->second.first, at->first}), at->second.stamp);
    }
  }

  // Returns whether that is the latest removal of some time, and was not known.
  bool add(TimeRange range, Stamp stamp);
  void forget(TimeRange range);
  void forget_below(Stamp floor) {
    std::erase_if(spans_, [floor](const auto& each) { return each.second.stamp < floor; });
  }

 private:
  struct Span {
    Time first;
    Stamp stamp;
  };

  memory::Map<Time, Span> spans_;  // By their last times. They do not overlap.
};

}  // namespace dyno::timeseries
