// SPDX-License-Identifier: Apache-2.0
//
// The cursor of a SCAN that goes through the nodes of a rack, one after another.
//
//   cursor of SCAN := node:16 cursor:48
//
// `node` is 0 for a node that is alone in its rack, else 1 + its index; `cursor` is its own. Nodes
// with the same tokens understand each other's cursors. Those of HSCAN and its kin are understood
// only by the process that gave them (element_cursor.h).
//
// That is the form of epoch 0. Once the members can change, a scan goes through the slots in their
// order instead, whoever owns them, with the cursor of a single node (engine/commands/scan.cc). It
// means the same in any layout.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/keyspace/keyspace.h"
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

// The cursor after the last slot.
inline constexpr uint64_t kSlotCursorEnd = uint64_t{kSlotCount} << 32;
// The cursors from `begin` up to `end` have the same owners in a rack: one, unless a slot is split.
struct ScanStretch {
  uint64_t begin = 0;
  uint64_t end = 0;
  std::vector<NodeIndex> owners;
};
// A scan whose cursor is from epoch 0 begins again.
[[nodiscard]] ScanStretch stretch_at(const Topology& topology, RackNumber rack, uint64_t cursor);
// One reply to SCAN from those of several nodes to the same cursor. It goes as far as all of them
// have got, and not beyond `end`. The first error stands for all.
[[nodiscard]] std::string joined_page(const std::vector<std::string>& pages, uint64_t end,
                                      const Keyspace& keyspace, int db);

}  // namespace dyno
