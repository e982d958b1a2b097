// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/label_filter.h"

#include "engine/types/timeseries/series.h"
#include "protocol/contains.h"
#include "protocol/words.h"

namespace dyno::timeseries {

bool LabelFilter::add(std::string_view text) {
  const size_t equals = text.find('=');
  if (equals == text.npos) return false;
  const bool is_negated = text.substr(0, equals).ends_with('!');
  Condition condition{
      std::string(text.substr(0, is_negated ? equals - 1 : equals)), {}, is_negated};
  const std::string_view value = text.substr(equals + 1);
  if (value.starts_with('(')) {
    if (!value.ends_with(')')) return false;
    for (const std::string_view each : plain_words(value.substr(1, value.size() - 2), ",")) {
      condition.values.emplace_back(each);
    }
    // An empty list matches nothing, and no label has an empty value.
    if (condition.values.empty()) condition.values.emplace_back();
  } else if (!value.empty()) {
    condition.values.emplace_back(value);
  }
  conditions.push_back(std::move(condition));
  return !conditions.back().name.empty();
}

bool LabelFilter::matches(std::string_view labels) const {
  return std::ranges::all_of(conditions, [labels](const Condition& condition) {
    const std::optional<std::string_view> value = find_label(labels, condition.name);
    const bool holds =
        condition.values.empty() ? !value : value && contains(condition.values, *value);
    return holds != condition.is_negated;
  });
}

}  // namespace dyno::timeseries
