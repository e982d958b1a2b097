// SPDX-License-Identifier: Apache-2.0
//
// Folding: merges several frames of one key into an equivalent one, without a data set to apply
// them to. This is how the log on disk drops overwritten data (rocks_store.h): RocksDB folds the
// frames of a key whenever it reads or compacts them.
//
// Merging the folded frame into any replica gives what merging all of them would have given
// (merge.h); tests/unit/engine/replica/delta/delta_fold_test.cc checks that. A fact is dropped if
// another one beats it whatever state the frame is merged into: an element's older fact, anything
// older than a clear or a flush, an item that is gone. What the dropped fact said about the key's
// type is kept as a kType fact.
//
//   entry := [mark] [frame]
//   mark  := 0:u8 horizon:u64        little-endian
//
// Tombstones go only by a *mark*, which the log gets when the node has forgotten them, and only in
// a fold of everything that was logged before it. The time alone cannot decide this: a write that
// lost to a tombstone may lie in a later file, and would come back without it.
//
// A mark does not cover later entries. A removal among them that is older than the mark comes from
// a node that was given up (rule 8 of ring/repair/completeness/frontier.h), and lowers the mark to
// just before itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/replica/delta/delta.h"

namespace dyno {

// What the caller knows besides the frames.
struct FoldBounds {
  // When the key's database was last flushed; 0: never.
  Stamp flushed = 0;
  // Nothing of the key was logged before the entries. The result then has no mark.
  bool is_first = false;
  // A collection with more facts is folded in slices (fold_slices.h).
  size_t facts_at_once = size_t{1} << 15;
};

// The entry that lets tombstones up to `horizon` go.
[[nodiscard]] std::string horizon_mark(Stamp horizon);

// Appends the folded entry to `out`; nothing if nothing needs to be kept. The entries are of one
// key, and were logged one after the other, in this order. Returns the reason if they are
// refused, else an empty string. Thread-safe.
[[nodiscard]] std::string fold(std::span<const std::string_view> entries, const FoldBounds& bounds,
                               std::string* out);

// Whether the frame has facts from before the stamp. Far cheaper than a fold.
[[nodiscard]] bool has_older_facts(std::string_view frame, Stamp stamp);

// The approximate memory in use for folding large records, which will be free within seconds. Only
// one such fold runs at a time, and perhaps a much smaller one.
[[nodiscard]] int64_t folding_bytes();

}  // namespace dyno
