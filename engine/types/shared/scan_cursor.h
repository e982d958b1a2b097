// SPDX-License-Identifier: Apache-2.0
//
// The cursor that clients give to SCAN and its kin.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/number.h"

namespace dyno {

// With a sign, too, as Redis takes it: -1 is the highest number.
[[nodiscard]] inline std::optional<uint64_t> parse_cursor(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  const std::optional<uint64_t> value = parse_uint64(text);
  return value && is_negative ? std::optional(0 - *value) : value;
}

}  // namespace dyno
