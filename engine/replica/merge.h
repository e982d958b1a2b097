// SPDX-License-Identifier: Apache-2.0
//
// Merge: the only way in which another replica's writes enter this one, whether they come as a
// stream, as the answer to a repair, or from a log.
//
// It is commutative, associative and idempotent: replicas that have merged the same facts hold the
// same data, in whatever order and however often they merged them. The later stamp wins; with equal
// stamps the larger bytes win, and an existing element wins over a removed one, so that replicas
// agree even if a stamp was drawn twice.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/replica.h"

namespace dyno {

// Where a frame comes from. kWrite: a write on another replica. kState: the requested state of a
// key, which does not say what its writes replaced. kKnown: a frame that was merged here before and
// is merged again for comparison; it is refused if tombstones of later removals may have been
// dropped.
enum class FrameOrigin : uint8_t { kWrite, kState, kKnown };

struct MergeOutcome {
  // Why nothing was applied; empty when all of it was.
  std::string refused;
  // Nothing was applied, because values that the frame needs are on disk (missing_values.h). They
  // have been requested; merge the frame again once they are in memory.
  bool lacks_values = false;
  bool has_asked_anew = false;  // Some of them were not being read yet.
  // The largest stamp that won over a fact of the frame and was drawn by another rack, which may
  // not have known the fact; 0 if there is none.
  Stamp dominated = 0;
  // A fact lost to something that took it into account: a later write of the same rack, the removal
  // of the item, or an expiry.
  bool is_followed = false;
  // Keys that the frame could not bring up to date: request their state from another replica.
  std::vector<std::pair<int, std::string>> to_pull;
};

// Joins the deltas of each key into one, since some facts take time in proportion to the key's size
// (key_merge.cc), and a frame may have any number of deltas of it. Empty if there is nothing to
// join.
[[nodiscard]] std::vector<Delta> join(const std::vector<Delta>& deltas);

// Whether a delta has more actors of one counter than a replica keeps (shared_counter.h). No node
// sends such a delta, but on disk several frames may have been folded into one.
[[nodiscard]] bool has_too_many_actors(const Delta& delta);

// Applies a frame atomically for commands on this node, or refuses it if it is malformed or too far
// ahead of this node's time. Locks the slots.
[[nodiscard]] MergeOutcome merge(Replica& replica, std::string_view frame, FrameOrigin origin,
                                 int64_t unix_ms);

// The same for deltas that were already read. Appends `logged` to the replica's log under the same
// locks, so that nobody sees the change before it is logged. Deadlines after `as_of_ms` have not
// come.
[[nodiscard]] MergeOutcome merge(Replica& replica, const std::vector<Delta>& deltas,
                                 FrameOrigin origin, int64_t unix_ms, std::string_view logged = {},
                                 int64_t as_of_ms = INT64_MAX);

// Merges the state of one key as this node's disk has it, `part_facts` facts at a time: all facts
// of a large collection would take many times its memory. Returns the reason for a refusal, with
// nothing applied. Locks the slot throughout.
[[nodiscard]] std::string merge_stored(Replica& replica, int db, std::string_view name,
                                       std::string_view frame, int64_t unix_ms,
                                       size_t part_facts = kPartFacts);

}  // namespace dyno
