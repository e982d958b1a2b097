// SPDX-License-Identifier: Apache-2.0
//
// Drops old state from a slot: for a node that was away so long that the others have dropped
// tombstones of later removals (ring/completeness.h). Unlike a deletion, this is not replicated,
// leaves no tombstones, and does not keep the dropped data from coming back.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/replica/replica.h"

namespace dyno {

// Appends a frame with the facts that are later than the stamp, if there are any. REQUIRES: a
// well-formed frame.
void keep_later(std::string_view frame, Stamp limit, std::string* later);

// Empties the slot. Appends the frames of everything later than the stamp, which the caller merges
// again as state. Returns the number of keys it looked at. REQUIRES: the slot is locked, and cold
// values hold nothing later, see wants_later().
size_t drop_slot(Replica& replica, SlotIndex index, Stamp limit, int64_t unix_ms,
                 std::string* later);

// Whether values that may hold something later than the stamp are on disk. Requests them. The slot
// is locked.
[[nodiscard]] bool wants_later(Replica& replica, SlotIndex index, Stamp limit);

}  // namespace dyno
