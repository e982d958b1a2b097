// SPDX-License-Identifier: Apache-2.0
//
// How cells are replicated. Each cell is a part, and so is the header. Of each, the latest write or
// removal wins, as for the fields of a hash.
//
//   name  := index:u64              little-endian; kHeaderIndex for the header
//   value := text | header:u64
#pragma once

#include "engine/replica/part_ops.h"
#include "engine/types/sparse/cell_key.h"

namespace dyno::sparse {

// The number in a name, or in the value of a header. REQUIRES: eight bytes.
[[nodiscard]] uint64_t word_of(std::string_view bytes);
// What PartFormat::is_valid asks of every kind.
[[nodiscard]] bool is_cell_part(const KeyPart& part);

// Parts of kPartOps.
void write_cell(const Kind& kind, PartWrite& write, const Effect& effect);
void merge_cell(const Kind& kind, PartMerge& merge, const KeyPart& part);
bool erase_cell(PartMerge& merge, const KeyPart& tombstone);
void purge_cells(PartMerge& merge, Stamp floor);
bool tell_cells(PartTeller& teller, PartCursor* cursor);
void for_each_cell_term(PartState& state, const PartOps::VisitTerm& visit);
void tell_cell(PartTeller& teller, std::string_view name);
void retract_cell(PartMerge& merge, std::string_view name);

template <const Kind& kKind>
inline constexpr PartOps kPartOps = {
    .write = [](PartWrite& write, const Effect& effect) { write_cell(kKind, write, effect); },
    .merge = [](PartMerge& merge, const KeyPart& part) { merge_cell(kKind, merge, part); },
    .erase = erase_cell,
    .purge = purge_cells,
    .tell_all = tell_cells,
    .for_each_term = for_each_cell_term,
    .tell_one = tell_cell,
    .retract = retract_cell,
};

}  // namespace dyno::sparse
