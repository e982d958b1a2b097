// SPDX-License-Identifier: Apache-2.0
//
// Makes up for values that a disk does not give back, by fetching their slots from all replicas
// (anti_entropy.h). Part of the steward. There are four reasons, and one fetch at a time for each:
//
//   unreadable  This node cannot read a value (unreadable_keys.h). The first copy that
//               arrives makes it a lost key, so nothing is fetched while that could not end.
//   lost        It has dropped a key (lost_keys.h). A peer's answer counts only when it has
//               all writes that the key had: some may be this node's own, and still on their way.
//               Until then an old state may bring back what was removed, so the others must keep
//               their tombstones. The key stays lost while a peer has a copy that it cannot send.
//   doubted     A peer has had such keys in a slot that this node had to pull from it. Until the
//               others have been asked, this node claims no further writes. It would otherwise let
//               the others drop their tombstones.
//   undone      It has replaced keys with writes that were not committed (ring/consensus/). What
//               streams had brought of them may have reached its group's other members only later.
//
// An acknowledged write may survive at just one peer, so absent ones are waited for. A doubt waits
// for no peer's claims, so two nodes never wait for each other.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "engine/replica/delta/stamp.h"
#include "ring/core/loss_store.h"
#include "ring/core/machine.h"
#include "ring/core/slot_set.h"
#include "ring/core/store_clock.h"
#include "ring/core/topology.h"
#include "ring/core/view.h"
#include "ring/repair/anti_entropy.h"

namespace dyno {

class Restoration {
 public:
  // For a peer that is up to get the last writes. Its claims also stand still while a node is away
  // that does not own the key.
  static constexpr int64_t kPatienceUs = 10'000 * kMicrosPerMs;
  // Before keys that stay lost are fetched again.
  static constexpr int64_t kRestUs = 10'000 * kMicrosPerMs;

  struct Peer {
    NodeState state = NodeState::kDown;
    bool is_needed = false;  // Otherwise it is asked only if it serves, and at once.
    Stamp known = 0;         // It has all writes of the needed peers and of this node up to here.
  };
  using PeerOf = std::function<Peer(NodeIndex)>;

  Restoration(const Topology& topology, NodeIndex self, LossStore& store, StoreClock& clock,
              AntiEntropy& anti_entropy, PeerOf peer_of);

  // Another epoch is installed: the fetches begin again.
  void follow();
  // Called with each heartbeat.
  void advance(Now now);
  // Up to which stamp this node may claim to have all writes, if it has claimed `claimed` so far.
  [[nodiscard]] Stamp limit_claims(Stamp claimed);
  [[nodiscard]] bool needs_tombstones() const { return lost_ || undone_; }
  [[nodiscard]] bool is_quiet() const { return !unreadable_ && !lost_ && !doubted_ && !undone_; }

 private:
  struct Source {
    uint64_t ticket = 0;  // 0: not asked yet.
    int64_t up_since_us = kNever;
  };
  struct Fetch {
    SlotSet slots;
    Stamp after = 0;                      // See Peer::known.
    std::map<NodeIndex, Source> sources;  // The peers that own some of them.
  };

  // Nothing if there are no slots.
  [[nodiscard]] std::optional<Fetch> make_fetch(const SlotSet& slots, Stamp after = 0) const;
  // Asks the peers that are ready. True when all have answered.
  [[nodiscard]] bool pursue(Now now, Fetch& fetch);
  void replace_unreadable(Now now);
  void begin_losses(Now now);
  void end_losses(Now now);

  const Topology& topology_;
  const NodeIndex self_;
  LossStore& store_;
  StoreClock& clock_;
  AntiEntropy& anti_entropy_;
  const PeerOf peer_of_;
  std::optional<Fetch> unreadable_;
  std::optional<Fetch> lost_;
  std::optional<Fetch> doubted_;
  std::optional<Fetch> undone_;
  uint64_t last_lost_ = 0;      // That lost_ covers.
  int64_t rests_until_us_ = 0;  // Unless there is a further loss.
  std::optional<Stamp> claims_max_;
};

}  // namespace dyno
