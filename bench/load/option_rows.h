// SPDX-License-Identifier: Apache-2.0
// The table of options: a row has an option's names and the function that applies its value.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/load/options.h"

namespace dyno::bench {

struct OptionRow {
  std::string_view name;
  std::string_view brief;  // the short form, may be empty
  bool value;              // takes a value
  /// Stores the value. On failure returns false and says in the string what was expected.
  std::function<bool(Options&, std::string_view, std::string&)> apply;
};

const std::vector<OptionRow>& option_rows();

}  // namespace dyno::bench
