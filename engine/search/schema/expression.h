// SPDX-License-Identifier: Apache-2.0
//
// An expression of APPLY or FILTER, or the FILTER of an index.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/schema/functions.h"

namespace dyno::search {

using Parameters = std::map<std::string_view, std::string_view>;

struct Expression {
  static constexpr size_t kTermsMax = 512;

  // Sets `error` if the text is none. Adds the properties that it reads to `properties`.
  [[nodiscard]] static Expression parse(std::string_view text, const Parameters& parameters,
                                        std::vector<std::string>* properties, std::string* error);
  // What a property is that the record lacks, outside of exists().
  enum class Missing : uint8_t {
    kError,
    kFalse,  // As a condition, and so is each comparison with it. Elsewhere it is an error.
  };
  // It may be an error.
  [[nodiscard]] Value evaluate(const Record& record, Missing missing = Missing::kError) const;

  // A call, or else a property, or else a literal.
  const Function* function = nullptr;
  std::vector<Expression> operands = {};
  std::string property = {};
  Value literal = {};
};

}  // namespace dyno::search
