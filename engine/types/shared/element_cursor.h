// SPDX-License-Identifier: Apache-2.0
//
// The cursor of HSCAN, SSCAN and ZSCAN. Positions follow from a secret of the process
// (element_seed()), so they mean nothing to another replica. On a ring a cursor therefore says who
// gave it: that node is asked to go on, and any other process begins again, since a scan may repeat
// elements but must not leave any out.
//
//   cursor := node:10 draw:11 position:32      below 2^53, for clients that take it for a double
//
// `draw` tells the processes of a node apart, and is not 0. Without a ring, both are 0.
#pragma once

#include <cstdint>
#include <optional>

namespace dyno {

class ElementCursor {
 public:
  static constexpr int kNodeBits = 10;

  // Called before any thread runs commands.
  static void sign_as(uint16_t node, uint64_t draw) {
    constexpr uint64_t kDrawMax = (uint64_t{1} << kDrawBits) - 1;
    signature = (uint64_t{node} << kDrawBits | (1 + draw % kDrawMax)) << kPositionBits;
  }

  [[nodiscard]] static uint64_t at(uint32_t position) { return signature | position; }
  // Where this process goes on. Without a ring, that may be behind the last position.
  [[nodiscard]] static uint64_t position_of(uint64_t cursor) {
    if (signature == 0) return cursor;
    const uint64_t position = cursor ^ signature;
    return position >> kPositionBits == 0 ? position : 0;
  }
  // The node that the cursor names, which need not exist.
  [[nodiscard]] static std::optional<uint64_t> node_of(uint64_t cursor) {
    if (cursor >> kPositionBits == 0) return std::nullopt;
    return cursor >> (kPositionBits + kDrawBits);
  }

 private:
  static constexpr int kPositionBits = 32;
  static constexpr int kDrawBits = 11;

  static inline uint64_t signature = 0;
};

}  // namespace dyno
