// SPDX-License-Identifier: Apache-2.0
//
// What the subcommands of RING share.
#pragma once

#include "engine/execution/context.h"

namespace dyno {

class RingNode;

// Returns `ring`; if that is null, after an error reply.
[[nodiscard]] RingNode* require_ring(Context& c, RingNode* ring);

}  // namespace dyno
