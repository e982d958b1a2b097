// SPDX-License-Identifier: Apache-2.0
//
// Judges whether a history of transactions on lists is strictly serializable. Each appends its own
// number, so a list shows the order of its writers, and a read shows which it follows. The history
// is good if those orders, that of each connection's writes, and that of real time have no cycle
// together (Kingsbury and Alvaro, Elle).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dyno::simulator {

// By key: the numbers of transactions, which are their places in the history.
using Lists = std::map<std::string, std::vector<size_t>>;

struct ListTransaction {
  enum class Outcome : uint8_t { kUnknown, kDone, kRefused };

  int64_t began_us = 0;
  int64_t ended_us = INT64_MAX;
  Outcome outcome = Outcome::kUnknown;
  // The lists that it appends to, with the length that it was told; 0: none.
  std::map<std::string, size_t> appends;
  Lists reads;  // Before its own appends.
  // If it appends: the last that its connection has sent before it, of those that do.
  std::optional<size_t> follows;
};

// Empty, or the first violation. `lists` are those at the end.
[[nodiscard]] std::string judge_lists(const std::vector<ListTransaction>& history,
                                      const Lists& lists);

}  // namespace dyno::simulator
