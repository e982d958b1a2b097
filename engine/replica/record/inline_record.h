// SPDX-License-Identifier: Apache-2.0
//
// The replicated state of most keys, which needs no allocation: it is a row of the slot's map. It
// fits a string or a small collection that one command made, and of which at most one has changed
// since: its deadline, or all of its value. Counters have other notes, see inline_counter.h.
//
//   word  := the latest stamp, with kTimedMark if the key has a deadline; the time is in its entry
//   notes := shape age_ms logical rack    the last three tell when the key was made, and are 0 if
//                                         that is the latest stamp
//   shape := type:3 is_uncleared:1 is_rewritten:1 elements
//                                         low bits first. For a list, elements is twice their
//                                         number, + 1 if they were pushed at the head; else it is
//                                         KeyRecord::unlisted
//
// A string that SET wrote, with a deadline or without, has no notes (plain_string.h). No inline
// record has a digest, which follows from the stamps and the elements (key_state.h).
#pragma once

#include <cstdint>

#include "engine/replica/record/key_record.h"
#include "engine/replica/record/stamp_map.h"

namespace dyno {

struct InlineRecord {
  static constexpr uint64_t kTimedMark = kStampTopBit;
  static constexpr uint64_t kTypeMask = 7;
  static constexpr uint64_t kCounterType = 7;
  static_assert(kTypeLimit <= kCounterType);

  // Whether a word can hold the stamp.
  [[nodiscard]] static bool fits(Stamp stamp) { return stamp < kTimedMark; }
  // Without a word if the record has more to tell.
  [[nodiscard]] static InlineRecord of(const KeyRecord& record);
  // Whether no row can tell the record, whatever its counters and items are.
  [[nodiscard]] static bool has_more(const KeyRecord& record);
  [[nodiscard]] static uint64_t word_of(const KeyRecord& record) {
    return record.deadline_ms >= 0 ? record.latest | kTimedMark : record.latest;
  }

  [[nodiscard]] Stamp latest() const { return word & ~kTimedMark; }
  [[nodiscard]] bool is_timed() const { return (word & kTimedMark) != 0; }
  [[nodiscard]] bool has_notes() const { return (notes[0] | notes[3]) != 0; }
  [[nodiscard]] bool is_counter() const { return (notes[0] & kTypeMask) == kCounterType; }
  // Fills an empty record, except for its database and the time of its deadline.
  // REQUIRES: !is_counter().
  void read(KeyRecord* record) const;

  uint64_t word = 0;
  KeyMap::Notes notes{};
};

}  // namespace dyno
