// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/stamp_set.h"

#include <algorithm>
#include <iterator>

namespace dyno {
namespace {

// The part of a place below its rack.
constexpr StampSet::Place kPlaceTimeMask = UINT64_MAX >> kStampRackBits;

}  // namespace

bool StampSet::covers(Place first, Place last) const {
  const auto next = runs_.upper_bound(first);
  return next != runs_.begin() && std::prev(next)->second >= last;
}

bool StampSet::covers(const StampSet& other) const {
  return std::ranges::all_of(other.runs_,
                             [this](const auto& run) { return covers(run.first, run.second); });
}

void StampSet::add(Place first, Place last) {
  const auto reaches = [](Place end, Place begin) { return end >= begin || end + 1 == begin; };
  auto next = runs_.upper_bound(first);
  const bool joins = next != runs_.begin() && reaches(std::prev(next)->second, first);
  Place& end = (joins ? std::prev(next) : runs_.emplace_hint(next, first, last))->second;
  end = std::max(end, last);
  for (; next != runs_.end() && reaches(end, next->first); next = runs_.erase(next)) {
    end = std::max(end, next->second);
  }
}

void StampSet::add_since(Stamp previous, Stamp stamp) {
  const bool follows = previous < stamp && stamp_rack(previous) == stamp_rack(stamp);
  add(follows ? place_of(previous) + 1 : place_of(stamp), place_of(stamp));
}

void StampSet::add_from(Stamp stamp) {
  add(place_of(stamp), place_of(stamp) | kPlaceTimeMask);
}

void StampSet::close_gaps(Stamp horizon) {
  const Place until = place_of(horizon) & kPlaceTimeMask;
  for (auto run = runs_.begin(); run != runs_.end();) {
    const auto next = std::next(run);
    const bool is_closed = next != runs_.end() && (next->first ^ run->second) <= kPlaceTimeMask &&
                           (next->first & kPlaceTimeMask) <= until;
    if (is_closed) {
      run->second = next->second;
      runs_.erase(next);
    } else {
      run = next;
    }
  }
}

}  // namespace dyno
