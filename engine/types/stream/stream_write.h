// SPDX-License-Identifier: Apache-2.0
//
// Translates the effects of stream commands into facts, and keeps the key's replicated state in
// step with them.
//
//   Each entry has a stamp of its own, and names the stamp of the one that this process has added
//   before it. That is how other racks notice a gap (delta/stamp_set.h).
//   A trim becomes the removal of each entry, so that it takes none that this node has not had.
//   A group's position becomes that of this node's rack (delta/rack_position.h).
#pragma once

#include <functional>
#include <string_view>

#include "engine/keyspace/effect.h"
#include "engine/replica/key_state.h"
#include "engine/types/stream/stream_record.h"

namespace dyno {

class StreamWrite {
 public:
  // Returns a stamp of this node's rack, which is later than its argument.
  using StampAfter = std::function<Stamp(Stamp)>;

  // The key's value has had the change already.
  StreamWrite(Replica& replica, KeyState& state, StampAfter stamp_after, KeyState::Tell tell)
      : replica_(replica),
        state_(state),
        stamp_after_(std::move(stamp_after)),
        tell_(std::move(tell)) {}

  // A kStreamPart. claim(stamp) has to make the key a stream as of that stamp.
  void put(const Effect& effect, const std::function<void(Stamp)>& claim);
  // A kStreamPartErase or a kStreamTrim.
  void erase(const Effect& effect);

 private:
  [[nodiscard]] std::string position_value(const StreamPart& part, const Effect& effect,
                                           Stamp stamp);
  void note_entry(StreamId id, Stamp stamp);
  void erase_part(const StreamPart& part);
  void bury(std::string_view name, Stamp old);

  Replica& replica_;
  KeyState& state_;
  const StampAfter stamp_after_;
  const KeyState::Tell tell_;
};

}  // namespace dyno
