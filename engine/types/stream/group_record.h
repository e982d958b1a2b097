// SPDX-License-Identifier: Apache-2.0
//
// The positions of all racks in one consumer group (delta/rack_position.h), and what follows from
// them. An entry is delivered if a pass of the latest epoch covers it. One that is not, although
// the group has passed its ID, is *late*.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/memory/containers.h"
#include "engine/types/stream/rack_position.h"
#include "engine/types/stream/stream_group.h"

namespace dyno {

class GroupRecord {
 public:
  struct Stamped {
    Stamp stamp = 0;
    RackPosition position;
  };
  using Racks = memory::Map<uint8_t, Stamped>;

  [[nodiscard]] const Racks& racks() const { return racks_; }
  // Null if the rack has none.
  [[nodiscard]] const RackPosition* of(uint8_t rack) const;
  [[nodiscard]] Stamp epoch() const { return epoch_; }
  // The latest stamp of a position. No epoch is later.
  [[nodiscard]] Stamp latest() const;
  // The highest ID of the epoch, with the count of its latest position.
  [[nodiscard]] const GroupPosition& position() const { return position_; }
  [[nodiscard]] bool is_late(StreamId id, Stamp stamp) const;

  void put(uint8_t rack, Stamped stamped);
  void erase(uint8_t rack);

  // An index of the group's late entries by the places of their stamps. It may have others, too.
  memory::Map<StampSet::Place, StreamId> late;

 private:
  void sum_up();

  Racks racks_;
  Stamp epoch_ = 0;
  GroupPosition position_;
};

}  // namespace dyno
