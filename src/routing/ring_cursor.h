// SPDX-License-Identifier: Apache-2.0
//
// The cursor of a SCAN that goes through the nodes of a rack, one after another.
//
//   cursor of SCAN := node:16 cursor:48
//
// `node` is 0 for a node that is alone in its rack, else 1 + its index; `cursor` is its own. Nodes
// with the same tokens understand each other's cursors. Those of HSCAN and its kin are understood
// only by the process that gave them (element_cursor.h).
#pragma once

#include <cstdint>
#include <string>

#include "ring/core/topology.h"

namespace dyno {

inline constexpr int kNodeCursorBits = 48;
inline constexpr uint64_t kNodeCursorMask = (uint64_t{1} << kNodeCursorBits) - 1;

// Whether a node that is alone in its rack may have given the cursor.
[[nodiscard]] bool is_cursor_of_whole_rack(const Topology& topology, uint64_t cursor);
// Whether only a node that is retired by now can go on with the cursor.
[[nodiscard]] bool is_cursor_of_retired(const Topology& topology, uint64_t cursor);
// A node's reply to SCAN, with the ring's cursor in place of the node's.
[[nodiscard]] std::string with_ring_cursor(const std::string& reply, const Topology& topology,
                                           NodeIndex node);

}  // namespace dyno
