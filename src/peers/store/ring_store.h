// SPDX-License-Identifier: Apache-2.0
//
// The data of this node as the ring's state machines see it: the parts of ring/core/store.h over
// the engine's replicated state. Each lane has one, since each has its own watermark; all share the
// replica.
#pragma once

#include <utility>

#include "ring/core/store.h"
#include "src/peers/store/data_lineage.h"
#include "src/peers/store/data_traits.h"
#include "src/peers/store/entry_merger.h"
#include "src/peers/store/frame_merger.h"
#include "src/peers/store/held_ranges.h"
#include "src/peers/store/key_losses.h"
#include "src/peers/store/key_states.h"
#include "src/peers/store/lane_clock.h"
#include "src/peers/store/slot_states.h"
#include "src/peers/store/store_context.h"
#include "src/peers/store/taken_slots.h"

namespace dyno {

struct RingStore {
  RingStore(Replica& replica, const Topology& topology, NodeIndex self,
            StoreContext::WallClock unix_ms)
      : context(replica, topology, self, std::move(unix_ms)) {}

  [[nodiscard]] Store parts() {
    return {clock, merges, entries, keys, slots, losses, lineage, epochs, traits};
  }

  StoreContext context;
  TakenSlots taken{context.replica().keyspace()};
  LaneClock clock{context};
  FrameMerger merges{context, taken};
  DataLineage lineage{context, merges};
  EntryMerger entries{context, taken, merges, lineage};
  KeyStates keys{context, merges};
  SlotStates slots{context, taken};
  KeyLosses losses{context, taken};
  HeldRanges epochs{context};
  DataTraits traits{context};
};

}  // namespace dyno
