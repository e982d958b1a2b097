// SPDX-License-Identifier: Apache-2.0
//
// The operators and functions of APPLY and FILTER. A value that a function has no use for gives
// null, or NaN in arithmetic.
#pragma once

#include <span>
#include <string_view>

#include "engine/search/value.h"

namespace dyno::search {

struct Function {
  // A longer result is null.
  static constexpr size_t kTextBytesMax = 1 << 20;

  std::string_view name;
  size_t least;  // Arguments.
  size_t most;
  Value (*call)(std::span<const Value> arguments);
};

// By its name in lower case, or its sign. Null if there is none.
[[nodiscard]] const Function* find_function(std::string_view name);

}  // namespace dyno::search
