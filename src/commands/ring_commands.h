// SPDX-License-Identifier: Apache-2.0
//
// What the subcommands of RING share.
#pragma once

#include "engine/execution/context.h"

namespace dyno {

class RingNode;

// The node of a ring, or null after an error reply.
[[nodiscard]] RingNode* ring_of(Context& c);

}  // namespace dyno
