// SPDX-License-Identifier: Apache-2.0
//
// Goes round a map that is ordered by names in steps, so that nobody waits for a million entries.
// The map may change between steps: a round meets every entry once that is there throughout.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

namespace dyno {

class MapRound {
 public:
  // Calls visit(iterator) for the next `wanted` entries, or for the rest. visit() may erase that
  // entry, but no other. Returns true at the end of the round.
  template <class Map, class Visit>
  bool visit_next(Map& map, size_t wanted, Visit&& visit) {
    auto at = next_ == nullptr ? map.begin() : map.lower_bound(*next_);
    for (; at != map.end() && wanted > 0; --wanted) visit(at++);
    next_ = at == map.end() ? nullptr : std::make_unique<std::string>(at->first);
    return is_between_rounds();
  }
  [[nodiscard]] bool is_between_rounds() const { return next_ == nullptr; }

 private:
  std::unique_ptr<std::string> next_;  // A pointer, since nearly all maps take one step.
};

}  // namespace dyno
