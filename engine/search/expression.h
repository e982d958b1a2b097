// SPDX-License-Identifier: Apache-2.0
//
// An expression of APPLY or FILTER.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/functions.h"

namespace dyno::search {

using Parameters = std::map<std::string_view, std::string_view>;

struct Expression {
  static constexpr size_t kTermsMax = 512;

  // Sets `error` if the text is none. Adds the properties that it reads to `properties`.
  [[nodiscard]] static Expression parse(std::string_view text, const Parameters& parameters,
                                        std::vector<std::string>* properties, std::string* error);
  [[nodiscard]] Value evaluate(const Record& record) const;

  // A call, or else a property, or else a literal.
  const Function* function = nullptr;
  std::vector<Expression> operands = {};
  std::string property = {};
  Value literal = {};
};

}  // namespace dyno::search
