// SPDX-License-Identifier: Apache-2.0
//
// How sketches are replicated and stored, and the DataType that follows from a Kind.
//
// A part (replica/delta/part.h) is born with its sketch. Its name is the shape, as four varints, so
// it creates the sketch if need be. Its value is a list of cells (cell_list.h), whose base is the
// part's timestamp. The sketch that was created last wins, and within it the last write of each
// cell.
#pragma once

#include <string_view>

#include "engine/replica/part_ops.h"
#include "engine/types/data_type.h"
#include "engine/types/redis_bloom.h"
#include "engine/types/sketches/entry_form.h"

namespace dyno::sketches {

[[nodiscard]] bool is_valid_part(const Kind& kind, const KeyPart& part);
void fold_parts(PartFold& fold);

void write_effect(PartWrite& write, const Effect& effect);
void merge_part(Type type, PartMerge& merge, const KeyPart& part);
void purge_parts(PartMerge& merge, Stamp floor);
bool tell_all(PartTeller& teller, PartCursor* cursor);
void for_each_term(PartState& state, const PartOps::VisitTerm& visit);
void retract_edit(PartMerge& merge, std::string_view recorded);

template <const Kind& Of>
inline constexpr PartFormat kPartFormat{
    .is_valid = [](const KeyPart& part) { return is_valid_part(Of, part); }, .fold = fold_parts};

template <const Kind& Of>
inline constexpr PartOps kPartOps{
    .write = write_effect,
    .merge = [](PartMerge& merge, const KeyPart& part) { merge_part(Of.type, merge, part); },
    .erase = nullptr,
    .purge = purge_parts,
    .tell_all = tell_all,
    .for_each_term = for_each_term,
    .retract = retract_edit};

template <const Kind& Of>
[[nodiscard]] constexpr DataType data_type_of(std::string_view title, std::string_view group,
                                              void (*add_commands)(CommandTable& table)) {
  return {.type = Of.type,
          .name = Of.name,
          .title = title,
          .group = group,
          .values = &kValueOps,
          .add_commands = add_commands,
          .rdb = &kRdbOps<Of>,
          .format = &kPartFormat<Of>,
          .parts = &kPartOps<Of>,
          .module = kRedisBloom,
          .peer_version = kPeerVersion3};
}

}  // namespace dyno::sketches
