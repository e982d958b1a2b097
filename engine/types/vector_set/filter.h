// SPDX-License-Identifier: Apache-2.0
//
// The FILTER of VSIM: an expression over the members of an element's attributes.
//
//   operand  := number | "text" | 'text' | null | [number or text, ...] | .member | (expression)
//   operator := ! not    **    * / %    + -    < <= > >= == != in    && and    || or
//
// The operators are in the order in which they bind. True and false are 1 and 0.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/json/packed_value.h"

namespace dyno::vector_set {

// For one thread.
class Filter {
 public:
  Filter() = default;
  Filter(const Filter&) = delete;
  Filter& operator=(const Filter&) = delete;

  // Returns the rest of the text from where it is wrong, if it is. Only once.
  [[nodiscard]] std::optional<std::string_view> compile(std::string_view text);
  // False if a member that the expression names is missing or an object. `attributes` is none if
  // they are no JSON object. REQUIRES: compile() has succeeded.
  [[nodiscard]] bool passes(json::Packed attributes) const;

  enum class Code : uint8_t;
  struct Value {
    enum class Kind : uint8_t { kNumber, kText, kNull, kList };

    Kind kind = Kind::kNumber;
    double number = 0;
    std::string_view text = {};
    json::Packed list = {};
  };

 private:
  class Compiler;
  struct Step {
    Code code;
    Value value;  // A constant, or the name of a member.
  };

  std::vector<Step> steps_;        // In postfix order.
  std::deque<std::string> bytes_;  // Of the constants.
  mutable std::vector<Value> stack_;
};

}  // namespace dyno::vector_set
