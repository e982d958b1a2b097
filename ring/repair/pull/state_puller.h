// SPDX-License-Identifier: Apache-2.0
//
// The last stage of a pull: asks for the states of keys, and merges them. Large collections come in
// parts, each read when it is requested, so that none is too large to arrive in time. Other large
// values come in pieces (state_pieces.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/merge_store.h"
#include "ring/repair/pull/anti_entropy_options.h"
#include "ring/repair/pull/key_lister.h"
#include "ring/repair/pull/pull_questions.h"
#include "ring/repair/pull/pull_throttle.h"
#include "ring/repair/pull/state_pieces.h"

namespace dyno {

class StatePuller {
 public:
  enum class Merged : uint8_t {
    kDone,    // Except for the states that the store has refused. Call advance().
    kNotYet,  // Pass the answer in again.
    kBroken,
    kLate,  // The answer completes a state whose first piece is too old.
  };
  enum class Brought : uint8_t { kStates, kPiece, kLastPiece };

  StatePuller(MergeStore& store, AntiEntropyCounts& counts) : store_(store), counts_(counts) {}

  void add(WantedKeys keys);
  // REQUIRES: !empty().
  void ask(Now now, PullThrottle& throttle, PullQuestions& questions);

  // These three are about the oldest question.
  [[nodiscard]] SlotIndex next_slot() const { return slots_.front().keys.slot; }
  [[nodiscard]] Merged merge(Now now, const PullAnswer& answer, const PullQuestions& questions);
  // Goes past the keys that the answer has completed. Nothing if it is broken.
  [[nodiscard]] std::optional<Brought> advance(const PullAnswer& answer);

  [[nodiscard]] bool empty() const { return slots_.empty(); }
  [[nodiscard]] size_t slots_left() const { return slots_.size(); }
  // The store has refused some.
  [[nodiscard]] bool lacks_states() const { return lacks_states_; }

 private:
  struct Slot {
    WantedKeys keys;
    size_t pulled = 0;      // How many of them are pulled.
    size_t asked = 0;       // How many the last question had.
    std::string part = {};  // Where the next key's state continues; empty: it begins.
    StatePieces pieces = {};
  };

  static void ask_for(Now now, Slot& slot, Room room, PullQuestions& questions);

  MergeStore& store_;
  AntiEntropyCounts& counts_;
  std::deque<Slot> slots_;
  size_t merged_bytes_ = 0;  // Of the next answer's states.
  bool lacks_states_ = false;
};

}  // namespace dyno
