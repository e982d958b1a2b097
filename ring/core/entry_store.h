// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) for the entries of a group's log (ring/consensus/entry_log.h),
// whose frames have one token each, or are flushes.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "ring/core/frame.h"
#include "ring/core/slot_set.h"

namespace dyno {

class EntryStore {
 public:
  struct Committed {
    size_t taken = 0;             // Bytes of the frames that are done with.
    std::vector<Token> unmerged;  // Their keys must be pulled from another member.
    bool has_to_wait = false;     // For the disk, or for a long command.
  };

  virtual ~EntryStore() = default;

  // Merges about `bytes_max`, and at least one frame. Deadlines count as they did when the frames
  // were written, which was at `stamp` or later.
  [[nodiscard]] virtual Committed apply_committed(std::string_view frames, Stamp stamp,
                                                  size_t bytes_max) = 0;
  // As frames for streams.
  [[nodiscard]] virtual std::vector<Frame> split(std::string_view frames, Stamp stamp) = 0;
  // Appends those of their keys. False if they have a flush.
  [[nodiscard]] virtual bool list_tokens(std::string_view frames, std::vector<Token>* tokens) = 0;
  [[nodiscard]] std::vector<Token> tokens_in(std::string_view frames) {
    std::vector<Token> tokens;
    (void)list_tokens(frames, &tokens);
    return tokens;
  }
  [[nodiscard]] bool has_flush(std::string_view frames) {
    std::vector<Token> tokens;
    return !list_tokens(frames, &tokens);
  }
  // All, if they have a flush.
  [[nodiscard]] SlotSet slots_in(std::string_view frames) {
    SlotSet slots;
    for (const Frame& frame : split(frames, 0)) slots.insert_tokens(frame.tokens);
    return slots;
  }
  // Forgets their keys without a trace; for a flush, all keys and flushes of its tokens. False: it
  // is not done, and must be repeated.
  // Unless it `keeps_actor`, the node adds to counters as a new actor, since it has lost totals.
  [[nodiscard]] virtual bool undo(std::string_view frames, bool keeps_actor) = 0;
  // Keys with a later deadline must stay, since an entry that is not merged yet may extend it.
  virtual void limit_expiry(int64_t /*unix_ms*/) {}
};

}  // namespace dyno
