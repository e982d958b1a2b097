// SPDX-License-Identifier: Apache-2.0
//
// How a dictionary of suggestions is replicated. Each suggestion is a part that its text names, and
// its latest write or removal wins, as with the fields of a hash.
//
//   value := score:f32 payload
#pragma once

#include "engine/replica/part_ops.h"
#include "engine/search/suggest/dictionary.h"

namespace dyno::suggest {

extern const PartFormat kPartFormat;
extern const PartOps kPartOps;

// After a command has added or changed it.
void record_suggestion(Key& key, const Dictionary::Suggestion& suggestion);

}  // namespace dyno::suggest
