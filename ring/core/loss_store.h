// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) that knows which keys the disk does not give back, so that they
// are restored from other nodes (ring/repair/restoration.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/replica/delta/stamp.h"
#include "ring/core/slot_set.h"

namespace dyno {

class LossStore {
 public:
  // As in engine/keyspace/lost_keys.h.
  struct Lost {
    uint64_t last = 0;
    Stamp latest = 0;
    SlotSet slots;
  };

  virtual ~LossStore() = default;

  // As in engine/keyspace/unreadable_keys.h.
  [[nodiscard]] virtual SlotSet begin_replacing() { return {}; }
  virtual void end_replacing() {}
  [[nodiscard]] virtual Lost lost() { return {}; }
  // Ends some of the slot's losses up to this number; they count against `*keys_left`. False if
  // more remain. `are_whole`: what is in memory may replace their records on disk.
  [[nodiscard]] virtual bool end_losses(SlotIndex, uint64_t /*number*/, bool /*are_whole*/,
                                        size_t* /*keys_left*/) {
    return true;
  }
};

}  // namespace dyno
