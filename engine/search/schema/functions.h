// SPDX-License-Identifier: Apache-2.0
//
// The operators and functions of APPLY and FILTER. Whether a value that one has no use for gives an
// error, null or NaN is as in Redis.
#pragma once

#include <span>
#include <string_view>

#include "engine/search/schema/value.h"

namespace dyno::search {

struct Function {
  // A longer result is an error.
  static constexpr size_t kTextBytesMax = 1 << 20;

  // How an expression evaluates the arguments.
  enum class Form : uint8_t {
    kPlain,
    kComparison,
    kNot,
    kAnd,  // These three leave out those that they do not need.
    kOr,
    kCase,
    kExists,
  };

  std::string_view name;
  size_t least;  // Arguments.
  size_t most;
  Value (*call)(std::span<const Value> arguments);
  Form form = Form::kPlain;
};

// By its name in lower case, or its sign. Null if there is none.
[[nodiscard]] const Function* find_function(std::string_view name);

}  // namespace dyno::search
