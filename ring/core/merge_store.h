// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that merges what other nodes send: writes of streams, and states.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/database.h"
#include "ring/core/topology.h"

namespace dyno {

class MergeStore {
 public:
  enum class Refusal : uint8_t {
    kNone = 0,
    kBroken,    // Not a valid frame, or one that no node may have written.
    kTooEarly,  // A stamp lies too far in the future.
    kNotYet,    // This frame was not merged; those before it were.
    kNoTime,    // The same, but only because the call has used up its share of the turn.
  };
  struct Applied {
    Refusal refusal = Refusal::kNone;
    // Keys for which a write says how a value changed, but this node has another value: their state
    // must be pulled from the sender of the frames.
    std::vector<std::pair<DatabaseIndex, std::string>> to_pull;
    size_t taken = 0;          // Bytes of the frames merged before one that is not yet.
    bool passed_over = false;  // For states: some were refused, and the others merged.
    // For writes that were merged: their keys. Valid until the next call.
    std::span<const std::string_view> keys = {};
  };

  virtual ~MergeStore() = default;

  // Whether the link's share of the turn allows one more piece of work, such as a frame.
  [[nodiscard]] virtual bool has_time() { return true; }
  // Hint: these frames are about to be applied, one by one. Returns for how many it prepared.
  virtual size_t expect(std::span<const std::string_view> frames) { return frames.size(); }
  // Hint: this frame waits behind one that is not yet merged. Requests its values from disk.
  virtual void ask_ahead(std::string_view /*frame*/) {}
  // Hint: the frames that a stream brings now were written at this stamp, or later.
  virtual void note_written_at(Stamp /*stamp*/) {}
  // Merges frames in order, each as a whole or not at all if its values fit into memory. Skips keys
  // that this node does not hold. They are writes of a node of the rack `writer`: one that adds
  // data in another rack's name, or has nothing for this node, is broken.
  virtual Applied apply(std::string_view frames, RackNumber writer) = 0;
  // The same for requested states, which do not say what their writes replaced. Skips states that
  // are refused, and reports the refusal at the end.
  virtual Applied apply_state(std::string_view frames) = 0;
};

}  // namespace dyno
