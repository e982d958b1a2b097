// SPDX-License-Identifier: Apache-2.0
//
// A range of tokens. It never wraps around the ring.
#pragma once

#include "protocol/token.h"

namespace dyno {

// Tokens from first to last, both included; first <= last.
struct TokenRange {
  Token first = 0;
  Token last = 0;

  [[nodiscard]] constexpr bool contains(Token token) const {
    return first <= token && token <= last;
  }
  [[nodiscard]] constexpr bool covers(TokenRange other) const {
    return first <= other.first && other.last <= last;
  }

  friend bool operator==(const TokenRange&, const TokenRange&) = default;
};

inline constexpr TokenRange kAllTokens = {0, UINT32_MAX};

[[nodiscard]] constexpr TokenRange tokens_of(uint32_t slot) {
  return {first_token_of(slot), last_token_of(slot)};
}

}  // namespace dyno
