// SPDX-License-Identifier: Apache-2.0
//
// A vector set in the keyspace. The key's slot is locked, and its value is in memory.
#pragma once

#include <memory>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/vector_set/vector_set.h"

namespace dyno::vector_set {

inline constexpr Type kVectorSet{15};

extern const ValueOps kValueOps;
extern const RdbOps kRdbOps;

[[nodiscard]] inline VectorSet& set_in(const Entry* entry) {
  return *entry->large<VectorSet>();
}

// These two record no effects. The first replaces what the key has.
void store_set(Key& key, std::unique_ptr<VectorSet> set);
// The key stays, even if it is empty. Its set may be another afterwards.
void erase_element(Key& key, const Element& element);

// Has link_waiting() (linker.h) see to the key, if elements of it wait for their links.
void ask_for_links(const Key& key);

}  // namespace dyno::vector_set
