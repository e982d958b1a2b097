// SPDX-License-Identifier: Apache-2.0
//
// How documents are replicated and stored, as the parts of fact.h.
//
// The latest root wins, with the edits that were made to it (document.h). Edits of an earlier root
// are dropped, and those of a later one wait for it. So a document that was deleted or replaced
// never returns as a fragment.
//
// A removal of what an edit has added is a tombstone, which goes once all replicas have it. One
// that hides something in a packed value stays a fact, for as long as that value does.
#pragma once

#include "engine/replica/delta/part.h"
#include "engine/replica/part_ops.h"

namespace dyno::json {

extern const PartFormat kPartFormat;
extern const PartOps kPartOps;

}  // namespace dyno::json
