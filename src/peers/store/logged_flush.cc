// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/logged_flush.h"

#include <utility>
#include <vector>

#include "engine/replica/delta/flush_map.h"
#include "protocol/check.h"
#include "ring/core/range_set.h"

namespace dyno {

FlushScope scope_of_flushes(const CommitWait& commit_wait, std::span<const TokenRange> held) {
  if (commit_wait.participant() == nullptr || commit_wait.leader_states() == nullptr) {
    return FlushScope({});
  }
  RangeSet led;
  for (const SharedLeaderState& each : commit_wait.leader_states()->all) {
    led = united(led, each->group().ranges);
  }
  return FlushScope(without(held, led).empty() ? RangeSet() : std::move(led));
}

bool log_flush(EntryWriter& entries, std::span<const TokenRange> held, Stamp stamp,
               std::string_view frame) {
  CommitWait* commit_wait = entries.commit_wait();
  if (commit_wait == nullptr) return false;
  std::vector<Delta> deltas;
  const bool is_read = read_frame(frame, &deltas).empty();
  DYNO_CHECK(is_read && !deltas.empty());
  RangeSet unlogged = intersected(flush_of(deltas.front()).ranges, held);
  for (const SharedLeaderState& leader_state : commit_wait->leader_states()->all) {
    const RangeSet part = intersected(unlogged, leader_state->group().ranges);
    if (part.empty()) continue;
    FrameWriter clipped;
    for (const Delta& delta : deltas) write_flush({delta.db, delta.stamp, part}, &clipped);
    entries.add_flush(*leader_state, stamp, clipped.finish());
    unlogged = without(unlogged, part);
  }
  if (!unlogged.empty()) commit_wait->note_lasting_effect();
  return unlogged.empty();
}

}  // namespace dyno
