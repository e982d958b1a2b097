// SPDX-License-Identifier: Apache-2.0
//
// Builds the graphs of vector sets between requests. Elements that come from another replica or
// from disk do not get their links at once: that takes a hundred times as long as merging them.
#pragma once

#include <cstdint>

#include "engine/keyspace/keyspace.h"

namespace dyno::vector_set {

// Links elements of the keys in these slots for about that long. True when work is left.
// Thread-safe; no slot may be locked. Costs one test if there is nothing to do.
[[nodiscard]] bool link_waiting(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot,
                                int64_t budget_us);

}  // namespace dyno::vector_set
