// SPDX-License-Identifier: Apache-2.0
#include "engine/types/string/commands/value_condition.h"

#include <xxhash.h>

#include <cstdint>

#include "protocol/words.h"

namespace dyno {
namespace {

constexpr size_t kDigestDigits = 16;

}  // namespace

std::string value_digest(std::string_view value) {
  uint64_t hash = XXH3_64bits(value.data(), value.size());
  std::string digits(kDigestDigits, '0');
  for (size_t i = kDigestDigits; i-- > 0; hash >>= 4) digits[i] = "0123456789abcdef"[hash & 15];
  return digits;
}

std::optional<ValueCondition> ValueCondition::named(std::string_view word) {
  if (is_word(word, "IFEQ")) return ValueCondition{.is_of_digest = false, .wants_equal = true};
  if (is_word(word, "IFNE")) return ValueCondition{.is_of_digest = false, .wants_equal = false};
  if (is_word(word, "IFDEQ")) return ValueCondition{.is_of_digest = true, .wants_equal = true};
  if (is_word(word, "IFDNE")) return ValueCondition{.is_of_digest = true, .wants_equal = false};
  return std::nullopt;
}

std::string_view ValueCondition::error_for(std::string_view operand) const {
  if (!is_of_digest || operand.size() == kDigestDigits) return {};
  return "ERR must be exactly 16 hexadecimal characters";
}

bool ValueCondition::holds(std::string_view value, std::string_view operand) const {
  const bool is_equal = is_of_digest ? value_digest(value) == to_lower(operand) : value == operand;
  return is_equal == wants_equal;
}

}  // namespace dyno
