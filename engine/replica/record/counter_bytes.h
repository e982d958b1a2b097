// SPDX-License-Identifier: Apache-2.0
//
// A compact encoding for counters: about a dozen bytes, and about fifteen for each actor that has
// incremented the counter. It is limited to kTotalsMax actors.
//
//   counter  := head:u8 [many] [stamp] [text | score] total*     stamp, text and score are the
//               base's; observed totals come last
//   head     := totals:2 observed:2 stamp:2 exists:1 many:1     low bits first; see stamp_code.h.
//               If many is set, it has the counts
//   many     := totals:7 is_settling:1 observed:u8 [u64]       the stamp of collect()'s first step
//   text     := size:varint byte[size]                        if the base exists; a score: 8 bytes
//   total    := head:u8 actor:u32 [stamp] [generation] whole [part]
//   head     := stamp:2 generation:2 is_wide:1 has_part:1
//   whole    := zigzag varint | 16 bytes if it is wide
//   part     := ExtendedBits
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/replica/record/shared_counter.h"
#include "engine/replica/record/stamp_code.h"
#include "protocol/extended.h"

namespace dyno {

struct CounterBytes {
  static constexpr size_t kTotalsMax = 64;  // The same limit applies to observed totals.
  static constexpr size_t kTextMax = 40;
  static constexpr size_t kTotalBytesMax = 1 + sizeof(Actor) + 2 * 10 + 16 + sizeof(ExtendedBits);
  static constexpr size_t kBytesMax =
      3 + sizeof(Stamp) + 10 + 1 + kTextMax + 2 * kTotalsMax * kTotalBytesMax;

  // Whether the encoding can hold the counter.
  [[nodiscard]] static bool can_tell(const SharedCounter& counter);
  // Reference stamps for a counter by itself: its latest, and the generation of its first total or,
  // if it has none, the stamp of its base.
  [[nodiscard]] static StampCode references_of(const SharedCounter& counter);
  // REQUIRES: room for kBytesMax bytes. Returns the end.
  [[nodiscard]] static uint8_t* write(uint8_t* at, const SharedCounter& counter,
                                      const StampCode& stamps);
  // REQUIRES: `counter` is of the right type. Its memory is used again.
  static void read(const uint8_t* at, const StampCode& stamps, SharedCounter* counter);
};

}  // namespace dyno
