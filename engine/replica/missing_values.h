// SPDX-License-Identifier: Apache-2.0
//
// Values on disk (cold_keys.h) that replication needs in memory, because a merge may change them or
// another replica requests the key's state. They are requested from disk, and the caller tries
// again later. A write that replaces a whole key does not need its value, and one to
// elements of a paged value (paging/pager.h) needs only their pages.
//
// If a value is damaged, or its disk keeps failing, what has to change it drops the key, to be
// pulled from the other replicas (lost_keys.h). What only sends it keeps it: it may be the last.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/merge.h"
#include "engine/replica/replica.h"

namespace dyno {

// Whether the key's value is on disk; requests it if so, or drops the key. The slot is locked.
[[nodiscard]] bool lacks_value(Replica& replica, int db, std::string_view name);

enum class Presence : uint8_t { kThere, kComing, kUnreadable };
// Request what export_part() and export_rest() (key_export.h) need at these places. The slot is
// locked.
Presence ask_for_part(Replica& replica, int db, std::string_view name, std::string_view place);
Presence ask_for_rest(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                      HistoryPlace place);

// To be called before the key's value becomes paged; false if it must not. The slot is locked.
[[nodiscard]] bool prepare_paging(Replica& replica, int db, std::string_view name);

// Whether the deltas cannot be merged yet, because they need values on disk, or because clients do
// that wait in the slots of `held` and would be served. Sets `to_pull` and `has_asked_anew`.
// The slots of the deltas' keys are locked; with `locks_all`, all slots. Without it, flushes among
// the deltas are already known here.
[[nodiscard]] bool lacks_values(Replica& replica, const std::vector<Delta>& deltas,
                                FrameOrigin origin, const std::vector<SlotIndex>& held,
                                bool locks_all, int64_t now_ms, MergeOutcome* outcome);

// Requests the values that merging the frame would need now, for a frame that is queued behind
// another one. Locks slots.
void ask_for_values(Replica& replica, std::string_view frame, int64_t now_ms);
void ask_for_values(Replica& replica, std::span<const Delta> deltas, int64_t now_ms);

// For a cold key: whether its whole value is at or above `floor`, or below it. The second is
// not for lists.
[[nodiscard]] bool is_whole_above(const KeyRecord& record, Stamp floor);
[[nodiscard]] bool is_whole_below(const KeyRecord& record, Stamp floor);

}  // namespace dyno
