// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/own_keys.h"

#include <utility>

#include "engine/keyspace/key_tracker.h"

namespace dyno {

void OwnKeys::follow(const Topology& topology, bool is_erasing) {
  const Topology::Node& own = topology.node(self_);
  const bool has_lost = !without(std::exchange(held_, own.held), own.held).empty();
  if (KeyTracker* tracker = keyspace_.tracker(); tracker != nullptr && has_lost) {
    tracker->note_change_of_all();
  }
  switched_.store(topology.document().switched);
  const bool has_others = is_erasing || has_lost || own.is_involved;
  const RangeSet foreign = has_others ? without({&kAllTokens, 1}, own.ranges) : RangeSet();
  if (std::exchange(foreign_, foreign) != foreign) keyspace_.set_foreign_tokens(foreign);
}

}  // namespace dyno
