// SPDX-License-Identifier: Apache-2.0
//
// Prefetches several elements of one large hash, set or sorted set at once. Otherwise a pipeline of
// commands on one large key would wait for each element in turn, while it holds the lock that other
// threads need for the same key.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "engine/keyspace/keyspace.h"

namespace dyno {

// Further elements are ignored.
inline constexpr size_t kElementPrefetchMax = 64;

// Harmless for missing elements. The slot of the table's key is locked.
template <class Table>
void prefetch_in_table(const Table& table, std::span<const std::string_view> elements) {
  uint32_t all[kElementPrefetchMax];
  const std::span positions(all, std::min(elements.size(), kElementPrefetchMax));
  for (size_t i = 0; i < positions.size(); ++i) positions[i] = element_position(elements[i]);
  for (uint32_t position : positions) table.prefetch_group(position);
  for (uint32_t position : positions) table.prefetch_node(position);
}

}  // namespace dyno
