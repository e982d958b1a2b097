// SPDX-License-Identifier: Apache-2.0
//
// The tokens of the streams that a connection has used lately. At DC_ONE their commands run at the
// primary, and an EXPIRE that follows an XADD has to go there too.
#pragma once

#include <algorithm>
#include <cstddef>
#include <span>
#include <vector>

#include "ring/core/topology.h"

namespace dyno {

class UsedStreams {
 public:
  static constexpr size_t kRememberedMin = 1024;

  void add(std::span<const Token> tokens) {
    for (const Token token : tokens) {
      if (std::ranges::binary_search(newer_, token)) continue;
      if (newer_.size() == kRememberedMin) {
        older_.swap(newer_);
        newer_.clear();
      }
      newer_.insert(std::ranges::upper_bound(newer_, token), token);
    }
  }
  // False for no tokens.
  [[nodiscard]] bool has_all(std::span<const Token> tokens) const {
    const auto has = [this](Token token) {
      return std::ranges::binary_search(newer_, token) || std::ranges::binary_search(older_, token);
    };
    return !newer_.empty() && !tokens.empty() && std::ranges::all_of(tokens, has);
  }

 private:
  std::vector<Token> newer_;  // Both are sorted.
  std::vector<Token> older_;
};

}  // namespace dyno
