// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/held_ranges.h"

#include "ring/core/planted_fault.h"

namespace dyno {

void HeldRanges::adapt(bool gains) {
  if (gains) replica_.take_over(context_.unix_ms());
  const RangeSet ranges = context_.topology().flushed_ranges(context_.self());
  if (ranges == replica_.ranges()) return;
  replica_.keyspace().lock_all();
  // A start spreads the flushes over all tokens (Replica::restore_flushes()).
  if (!without(ranges, replica_.ranges()).empty() && !is_planted(PlantedFault::kFlushesUnclipped)) {
    (void)replica_.clip_flushes(replica_.ranges());
  }
  replica_.set_ranges(ranges);
  replica_.keyspace().unlock_all();
  foreign_.look_again();
}

}  // namespace dyno
