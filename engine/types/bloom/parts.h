// SPDX-License-Identifier: Apache-2.0
//
// How filters are replicated and stored, as the parts of layer_part.h. A deletion of the key
// removes all layers of the filters that were created before it, with additions it had not seen.
#pragma once

#include "engine/replica/part_ops.h"
#include "engine/types/bloom/shape.h"

namespace dyno::bloom {

extern const PartOps kPartOps;

// To be called before Filter::add(), so that PartOps::retract can take it back.
void will_add(Key& key, ItemHash item);

}  // namespace dyno::bloom
