// SPDX-License-Identifier: Apache-2.0
//
// Prefetches several elements of one large hash, set or sorted set at once. Otherwise a pipeline of
// commands on one large key would wait for each element in turn, while it holds the lock that other
// threads need for the same key.
#pragma once

#include <span>
#include <string_view>

#include "engine/keyspace/entry.h"

namespace dyno {

// Further elements are ignored.
inline constexpr size_t kElementPrefetchMax = 64;

// Harmless for missing elements. The entry's slot is locked.
void prefetch_elements(const Entry* entry, std::span<const std::string_view> elements);

}  // namespace dyno
