// SPDX-License-Identifier: Apache-2.0
//
// Whether this node may make a part of a search for the ring (src/routing/scatter/ring_searches.h).
#pragma once

#include <string_view>

#include "engine/search/query/part.h"
#include "src/peers/host/ring_state.h"

namespace dyno {

// The error with which it declines; empty if it may. To be asked by the command itself.
[[nodiscard]] std::string_view refusal_of_part(const RingState& ring,
                                               const search::PartOrder& order);

}  // namespace dyno
