// SPDX-License-Identifier: Apache-2.0
//
// The conditions of FILTER: label=value, label!=value, label=(a,b), label!=(a,b), and label= or
// label!= for a series that lacks the label or has it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dyno::timeseries {

struct LabelFilter {
  struct Condition {
    std::string name;
    std::vector<std::string> values;  // None: the condition is whether the label is missing.
    bool is_negated = false;

    // Only series with one of the values meet it.
    [[nodiscard]] bool selects() const { return !is_negated && !values.empty(); }
  };

  // False if the text is malformed.
  [[nodiscard]] bool add(std::string_view text);
  // `labels` are as in series.h.
  [[nodiscard]] bool matches(std::string_view labels) const;

  std::vector<Condition> conditions;
};

}  // namespace dyno::timeseries
