// SPDX-License-Identifier: Apache-2.0
//
// A sketch in the keyspace and in RDB objects, and what the commands of all four types need.
//
// A value that leaves memory for a while keeps its shares and timestamps. Its object has version
// 1023, and consists of the shape, the birth, lists of cells (cell_list.h), and an empty string.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/sketches/kind.h"

namespace dyno::sketches {

extern const ValueOps kValueOps;

// REQUIRES: an entry of one of the types, whose value is in memory.
[[nodiscard]] inline Sketch& sketch_in(const Entry* entry) {
  return *entry->large<Sketch>();
}
// Records no effect.
void put_sketch(Key& key, Type type, std::unique_ptr<Sketch> sketch);

[[nodiscard]] OwnedEntry load_entry(const Kind& kind, std::string_view* bytes,
                                    uint64_t string_bytes_max);
void save_entry_exactly(const Kind& kind, const Entry* entry, std::string* out);

template <const Kind& Of>
inline const RdbOps kRdbOps{
    .module = Of.name,
    .save = [](const Entry* entry, std::string* out) { return Of.save(sketch_in(entry), out); },
    .load = [](std::string_view* bytes, uint64_t most) { return load_entry(Of, bytes, most); },
    .save_exactly = [](const Entry* entry,
                       std::string* out) { save_entry_exactly(Of, entry, out); }};

// --- For commands. Null, false and nothing mean that an error has been answered.

[[nodiscard]] const Sketch* existing_sketch(Key& key, Type type, std::string_view if_missing);
// Creates the key or replaces its sketch, and records that. A deadline stays.
[[nodiscard]] bool store_sketch(Key& key, Type type, std::unique_ptr<Sketch> sketch);
// The same, and then reports the change and answers OK.
void store_and_confirm(Key& key, Type type, std::unique_ptr<Sketch> sketch);

bool refuse(Context& context, std::string_view error);
bool refuse_arity(Context& context);
[[nodiscard]] std::optional<int64_t> read_in_range(Context& context, std::string_view text,
                                                   int64_t least, int64_t most,
                                                   std::string_view error);
// A map.
void reply_figures(Context& context,
                   std::initializer_list<std::pair<std::string_view, uint64_t>> figures);

}  // namespace dyno::sketches
