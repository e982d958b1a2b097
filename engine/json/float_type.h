// SPDX-License-Identifier: Apache-2.0
//
// The types of JSON.SET's option FPHA, to which the arrays that have only numbers are rounded.
#pragma once

#include <string_view>

#include "engine/json/builder.h"

namespace dyno::json {

struct FloatType {
  // Null if there is none.
  [[nodiscard]] static const FloatType* named(std::string_view word);

  // Adds the shortest decimal that the type cannot tell from the number, which is what Redis shows.
  // False if the number is too large.
  [[nodiscard]] bool add_rounded(double number, Builder* out) const;

  std::string_view name;
  const char* too_large;  // The error.
  int precision;          // In bits.
  int exponent_max;       // All its numbers are below 2 to this power.
};

}  // namespace dyno::json
