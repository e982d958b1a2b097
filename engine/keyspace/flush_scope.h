// SPDX-License-Identifier: Apache-2.0
//
// Limits the flushes of a thread's commands to some tokens. A leader in a ring may also hold keys
// whose writes another node orders, and must leave those to that node.
#pragma once

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "protocol/token_range.h"

namespace dyno {

// Only for an executor that replicates: the replica then removes the keys.
class FlushScope {
 public:
  // The ranges ascend, and are apart. None: there is no limit.
  explicit FlushScope(std::vector<TokenRange> ranges) : ranges_(std::move(ranges)) {
    current = ranges_;
  }
  ~FlushScope() { current = {}; }
  FlushScope(const FlushScope&) = delete;
  FlushScope& operator=(const FlushScope&) = delete;

  [[nodiscard]] static bool is_limited() { return !current.empty(); }
  [[nodiscard]] static std::vector<TokenRange> ranges() {
    if (!is_limited()) return {kAllTokens};
    return {current.begin(), current.end()};
  }
  [[nodiscard]] static bool contains(Token token) {
    const auto found = std::ranges::lower_bound(current, token, {}, &TokenRange::last);
    return !is_limited() || (found != current.end() && found->first <= token);
  }

 private:
  static constinit inline thread_local std::span<const TokenRange> current = {};

  const std::vector<TokenRange> ranges_;
};

}  // namespace dyno
