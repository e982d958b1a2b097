// SPDX-License-Identifier: Apache-2.0
//
// Slots whose keys the disk may not have as they are in memory.
#pragma once

#include <bitset>

#include "protocol/token.h"

namespace dyno {

struct DirtySlots {
  void add(SlotIndex slot, bool erases) {
    changed.set(slot);
    if (erases) erased.set(slot);
  }
  void add(const DirtySlots& other) {
    changed |= other.changed;
    erased |= other.erased;
  }

  std::bitset<kSlotCount> changed;
  std::bitset<kSlotCount> erased;  // Those of them where it may have too much.
};

}  // namespace dyno
