// SPDX-License-Identifier: Apache-2.0
//
// Replicated HyperLogLogs: registers only grow, so concurrent additions merge exactly.
// `raised` has the format of engine/types/string/raised_registers.h.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/key_state.h"

namespace dyno {

struct RaisedAt {
  Stamp stamp = 0;
  std::string_view raised;
};
// Remembers when registers were raised, until no older clear can be on its way. Takes time linear
// in the new registers and the known ones of the same time or later. REQUIRES: none is older than
// SketchRecord::folded.
void note_raised(KeyState& state, std::span<const RaisedAt> all);

// Lists the folded registers again, before an older write is merged into `sketch`.
void unfold(KeyState& state, std::string_view sketch);

// Two replicas fold at different moments, so the state of one has all registers under another stamp
// than the other's. Listing them would take twenty times the size of `sketch`. This folds up to the
// state's oldest stamp, or takes what is older than the fold out of `state`, if no clear could tell
// the difference: if later writes have raised the same registers as far.
void align_fold(SketchRecord& record, std::string_view sketch, std::vector<RaisedAt>* state);

// Forgets registers that were raised before `floor`.
void forget_raised(SketchRecord& sketch, Stamp floor);

// Raises a sketch's registers. Returns false if `sketch` is not a sketch.
[[nodiscard]] bool raise_all(std::string* sketch, std::string_view raised, size_t sparse_bytes_max);
[[nodiscard]] bool raise_all(std::string* sketch, const SketchRecord& recent,
                             size_t sparse_bytes_max);

// All nonzero registers of a sketch, in the format of `raised`; empty if it is not a sketch.
[[nodiscard]] std::string raised_of(std::string_view sketch);
// The registers of `recent` with the same stamp, from `begin` on. Sets `end` to where the next
// stamp begins.
[[nodiscard]] std::string raised_of(const SketchRecord& recent, size_t begin, size_t* end);

// Stands for the registers in digests; never 0. Does not depend on the sketch's encoding.
[[nodiscard]] uint64_t hash_of_registers(std::string_view sketch);

}  // namespace dyno
