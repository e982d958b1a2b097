// SPDX-License-Identifier: Apache-2.0
//
// The most common delta, for which folding and merging have shortcuts.
#pragma once

#include <algorithm>
#include <iterator>

#include "engine/replica/delta/delta.h"

namespace dyno {

// Whether the delta is what SET makes of a key that has no counter.
[[nodiscard]] inline bool is_plain_set(const Delta& delta) {
  // All with one stamp; the last is optional.
  static constexpr FactKind kFacts[] = {FactKind::kClear, FactKind::kValue, FactKind::kDeadline};
  if (delta.facts.size() < 2 || delta.facts.size() > std::size(kFacts)) return false;
  return delta.stamp < kStampTopBit &&
         std::equal(delta.facts.begin(), delta.facts.end(), kFacts,
                    [&](const Fact& fact, FactKind kind) {
                      return fact.kind == kind && fact.stamp == delta.stamp && !fact.is_blessed;
                    });
}

}  // namespace dyno
