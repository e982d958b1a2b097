// SPDX-License-Identifier: Apache-2.0
//
// Replicates a vector set like a hash: each element is a part, and its latest write wins.
//
//   value := dimensions:varint input_dimensions:varint M:varint quantization:u8
//            norm:f32 range:f32 vector attributes
//
// Two datacenters may create a key with different shapes. The set then has the shape of the latest
// element. The others are hidden, and the next write at a replica that has them removes them.
#pragma once

#include <string_view>

#include "engine/replica/part_ops.h"
#include "engine/types/vector_set/vector_set.h"

namespace dyno::vector_set {

extern const PartFormat kPartFormat;
extern const PartOps kPartOps;

// For a command: before it adds, changes or removes an element; and after it has added or changed
// one. A removal is a kPartErase with the name, before the change.
void will_change(Key& key, std::string_view name);
void record_element(Key& key, const Element& element);

}  // namespace dyno::vector_set
