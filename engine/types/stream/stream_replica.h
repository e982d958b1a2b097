// SPDX-License-Identifier: Apache-2.0
//
// How streams are replicated and stored. Each part (stream_part.h) is an element like a field of a
// hash: the later of writing and removing it wins, and a removal leaves a tombstone.
#pragma once

#include <optional>

#include "engine/replica/part_ops.h"
#include "engine/types/shared/pages.h"

namespace dyno {

extern const PartFormat kStreamFormat;
extern const PartOps kStreamPartOps;

// As PagingOps::place_of_cursor().
[[nodiscard]] std::optional<Boundary> place_of_stream_cursor(const PartCursor& cursor);

}  // namespace dyno
