// SPDX-License-Identifier: Apache-2.0
//
// A filter in the keyspace, and the effects by which commands report its changes.
#pragma once

#include <cstdint>
#include <memory>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/bloom/filter.h"
#include "engine/types/rdb_ops.h"

namespace dyno::bloom {

inline constexpr Type kBloom{9};

extern const ValueOps kValueOps;
extern const RdbOps kRdbOps;

// REQUIRES: an entry of the type whose value is in memory.
[[nodiscard]] inline Filter& filter_in(const Entry* entry) {
  return *entry->large<Filter>();
}
// Creates the key. Records no effect.
void store_filter(Key& key, std::unique_ptr<Filter> filter);

// The `count` of a kPart effect, which is recorded after the change. For the last two, `position`
// is the index of the layer.
enum class Change : uint8_t {
  kCreated,  // The whole filter is new.
  kAdded,    // value: the ItemHashes that Filter::add() has added.
  kJoined,   // value: bits that were joined; element: their offset, as a u64.
};
inline void record_change(Key& key, Change change, size_t layer = 0, std::string_view value = {},
                          std::string_view element = {}) {
  key.record(EffectKind::kPart, element, value, static_cast<int64_t>(layer),
             static_cast<int64_t>(change));
}

}  // namespace dyno::bloom
