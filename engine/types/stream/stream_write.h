// SPDX-License-Identifier: Apache-2.0
//
// Translates the effects of stream commands into facts, and keeps the key's replicated state in
// step with them.
//
//   Each entry has a stamp of its own, and names the stamp of the one that this process has added
//   before it. That is how other racks notice a gap (stamp_set.h).
//   A trim becomes the removal of each entry, so that it takes none that this node has not had.
//   A group's position becomes that of this node's rack (rack_position.h).
#pragma once

#include <functional>
#include <string_view>

#include "engine/keyspace/effect.h"
#include "engine/replica/part_ops.h"
#include "engine/types/stream/stream_record.h"

namespace dyno {

class StreamWrite {
 public:
  // The key's value has had the change already.
  explicit StreamWrite(PartWrite& write) : write_(write) {}

  // A kPart.
  void put(const Effect& effect);
  // A kPartErase or a kPartTrim.
  void erase(const Effect& effect);

 private:
  [[nodiscard]] std::string position_value(const StreamPart& part, const Effect& effect,
                                           Stamp stamp);
  void note_entry(StreamId id, Stamp stamp);
  void erase_part(const StreamPart& part);
  void bury(std::string_view name, Stamp old);

  PartWrite& write_;
};

}  // namespace dyno
