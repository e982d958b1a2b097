// SPDX-License-Identifier: Apache-2.0
//
// Sets of tokens, as ranges that ascend and do not touch.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "protocol/token_range.h"

namespace dyno {

using RangeSet = std::vector<TokenRange>;

[[nodiscard]] RangeSet united(std::span<const TokenRange> a, std::span<const TokenRange> b);
[[nodiscard]] RangeSet intersected(std::span<const TokenRange> a, std::span<const TokenRange> b);
[[nodiscard]] RangeSet without(std::span<const TokenRange> a, std::span<const TokenRange> b);
[[nodiscard]] bool intersect(std::span<const TokenRange> a, std::span<const TokenRange> b);
[[nodiscard]] uint64_t token_count(std::span<const TokenRange> ranges);

}  // namespace dyno
