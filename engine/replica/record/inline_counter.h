// SPDX-License-Identifier: Apache-2.0
//
// The inline record (inline_record.h) of a string to which one actor has added whole numbers: of
// most counters where there are many, and of all that are written at a quorum level on a healthy
// ring. It fits if the key's stamps have at most three values: first, middle and latest.
//
//   notes    := shape first actor middle total base
//   shape    := kCounterType:3 code                   low bits first
//   code     := the number of a usual form | their count + form
//   form     := places is_cleared:1 has_base:1 exists:1 is_early:1
//   places   := total:2 generation:2 deadline:2       which of the three each stamp is, or none
//   first    := distance                              from the latest stamp
//   middle   := distance                              from the first if is_early, else the latest
//   distance := ms rest                               rest: rack:8 logical:14, XORed
//   actor    := its number, see actor_numbers.h
//   total, base := zigzag
//
// The key was cleared, and the base was written, at the first stamp if at all. All is so arranged
// that the notes of the usual counter are small or 0, since a row takes only the bits they need.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/replica/record/actor_numbers.h"
#include "engine/replica/record/inline_record.h"
#include "engine/replica/record/key_record.h"
#include "engine/replica/record/shared_counter.h"

namespace dyno {

struct InlineCounter {
  // Without a word if the record has more to tell. `counter` is that of the string; the record has
  // no others, and need not hold this one.
  [[nodiscard]] static InlineRecord of(const KeyRecord& record, const SharedCounter& counter,
                                       ActorNumbers& actors);
  // As InlineRecord::read(). REQUIRES: row.is_counter(). The memory of `counter` is used again.
  static void read(const InlineRecord& row, const ActorNumbers& actors, KeyRecord* record,
                   SharedCounter* counter);
};

// What an inline counter says if its last write was an increment that continued a total. The next
// one of that actor changes only a few notes.
struct RunningTotal {
  // Nothing for any other. REQUIRES: row.is_counter().
  [[nodiscard]] static std::optional<RunningTotal> of(const InlineRecord& row,
                                                      const ActorNumbers& actors);
  // Such a row with a later total of its actor and generation; without a word if none can tell it.
  [[nodiscard]] static InlineRecord advanced(const InlineRecord& row, Stamp stamp, __int128 sum);

  Actor actor = 0;
  Stamp first = 0;  // No stamp of the key is earlier.
  Stamp generation = 0;
  int64_t sum = 0;
  int64_t base = 0;  // 0 if it has none.
};

}  // namespace dyno
