// SPDX-License-Identifier: Apache-2.0
// Judges whether a history is linearizable: whether one Redis (model.h) that began empty could have
// given its replies, running each operation at one instant between its begin and its end.
//
// The search is Lowe's just-in-time linearization. It walks through the history of each key, and
// keeps every state that is still possible. Its cost is exponential in the writes that are open at
// once at one key, and an operation of unknown outcome without an end stays open.
#pragma once

#include <cstdint>
#include <string>

#include "tests/linearizability/history.h"

namespace dyno::linearizability {

struct Verdict {
  // A history gets the last of these that one of its keys has. Only the first is a pass.
  enum class Kind : uint8_t { kLinearizable, kUndecided, kViolated, kMalformed };

  Kind kind = Kind::kLinearizable;
  std::string explanation;  // For the first such key: where the search ended, and what led there.
  size_t keys = 0;
  size_t failed_keys = 0;
};

constexpr uint64_t kDefaultBudget = 5'000'000;

// `budget` is how many operations the search may try out for one key.
Verdict judge(const History& history, uint64_t budget = kDefaultBudget);

}  // namespace dyno::linearizability
