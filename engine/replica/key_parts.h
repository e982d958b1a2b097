// SPDX-License-Identifier: Apache-2.0
//
// What generic code does for all types that are made of parts (part_ops.h). Most of it belongs to
// KeyState, KeyMerge, KeyFacts and Origin, and is declared there.
#pragma once

#include "engine/replica/key_state.h"

namespace dyno {

// Gives the stamp to all parts of a value that has no replicated state yet. REQUIRES: the state has
// the value's type, and the key's context records no effects.
void adopt_parts(Replica& replica, KeyState& state, Key& key, Stamp stamp);

}  // namespace dyno
