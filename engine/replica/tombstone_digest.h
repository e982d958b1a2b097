// SPDX-License-Identifier: Apache-2.0
//
// Digests of the parts of a key's state that no client sees, and that its version (key_state.h)
// leaves out. The slot is locked.
#pragma once

#include <string_view>

#include "engine/replica/record/key_record.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

// Equal on replicas that keep the same tombstones; zero if there are none. Leaves out when the
// items of a list were removed, on which replicas need not agree. Visits the counters or the
// removed items at first, and after `floor` has moved; then the record keeps the sum up.
[[nodiscard]] Digest tombstones_of(const DigestHash& hash, const KeyRecord& record,
                                   std::string_view name, Stamp floor);

// Totals that cancel out are in no other digest. Visits all counters.
[[nodiscard]] Digest totals_of(const DigestHash& hash, const KeyRecord& record,
                               std::string_view name);

// The type and the deadline of a key that is gone are in no other digest.
[[nodiscard]] Digest header_of(const DigestHash& hash, const KeyRecord& record,
                               std::string_view name);

}  // namespace dyno
