// SPDX-License-Identifier: Apache-2.0
//
// Which nodes a feed takes the keys of this datacenter from: those that run their writes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/core/range_set.h"
#include "ring/core/view.h"
#include "src/feed/slot_digests.h"

namespace dyno {

class RingNode;

struct FeedPlan {
  struct Source {
    NodeIndex node = kNoNode;  // kNoNode: a single node.
    RangeSet ranges;
    bool leads = false;  // Its writes count once its logs have committed them.

    friend bool operator==(const Source&, const Source&) = default;
  };

  // `ring` is null on a single node.
  [[nodiscard]] static FeedPlan of(const RingNode* ring);
  // Only the keys that CLUSTER shows at this node, or at its master.
  [[nodiscard]] static FeedPlan of_shard(const RingNode* ring);

  friend bool operator==(const FeedPlan&, const FeedPlan&) = default;

  std::vector<Source> sources;  // None while some keys have no such node.
};

struct FeedOptions {
  // What the feed's user holds of an earlier one. Nothing: it wants no digests.
  std::optional<SlotDigests> held = {};
  bool is_gentle = false;    // It may take longer, to leave the processors to clients.
  bool is_of_shard = false;  // See FeedPlan::of_shard().
};

// The words of TRANSFER FEED, by which a feed talks to its sources. NEXT is answered with the
// source's monotonic time, a FeedState, and further bytes of the round's batches.
//
//   node OPEN id leads gently held (first last)+       `held` is empty if none are wanted
//   node NEXT id round offset
//   node CLOSE id
//   node BACKUP             see src/backup/backups.h
enum class FeedState : uint8_t { kNotYet = 0, kMore = 1, kEnd = 2, kEndScanned = 3 };

}  // namespace dyno
