// SPDX-License-Identifier: Apache-2.0
//
// Conditions on the present value of a string, for SET and DELEX: IFEQ, IFNE, IFDEQ and IFDNE.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dyno {

// What DIGEST returns: the 64-bit XXH3 of the value, in 16 hexadecimal digits.
[[nodiscard]] std::string value_digest(std::string_view value);

struct ValueCondition {
  bool is_of_digest = false;
  bool wants_equal = true;

  // Nothing if the word names no condition.
  [[nodiscard]] static std::optional<ValueCondition> named(std::string_view word);
  // The error for an operand that cannot be compared; otherwise empty.
  [[nodiscard]] std::string_view error_for(std::string_view operand) const;
  [[nodiscard]] bool holds(std::string_view value, std::string_view operand) const;

  bool operator==(const ValueCondition&) const = default;
};

}  // namespace dyno
