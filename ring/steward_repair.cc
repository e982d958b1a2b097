// SPDX-License-Identifier: Apache-2.0
//
// The steward's part that decides from whom this node pulls (anti_entropy.h), and when it drops its
// data to be filled anew (completeness.h). Nothing is pulled while data is being dropped.
#include <algorithm>
#include <map>
#include <utility>

#include "ring/core/planted_fault.h"
#include "ring/steward.h"

namespace dyno {

// A crowded store drops tombstones early. A peer that is still taking the writes that it has missed
// has some keys without their removal, and would bring them back.
bool Steward::may_pull_from(NodeIndex node) const {
  if (state_of(node) == NodeState::kLoading && bootstrap_.is_filled() && store_.is_crowded()) {
    return false;
  }
  return dropping_until_ == 0 && bootstrap_.may_pull() && !bootstrap_.defers(node) &&
         completeness_.trusts(node);
}

// The same goes for a peer that serves, but gets some node's writes late. What is demanded of it is
// still pulled: it may lag for good, and have writes that no other node has.
bool Steward::may_lack_removals(NodeIndex node) const {
  constexpr int64_t kBehindMs = 5000;  // Half of what tombstones last: Replica::early_horizon().
  return stamp_ms(completes_[node]) + kBehindMs < stamp_ms(completeness_.complete()) &&
         store_.is_crowded();
}

void Steward::allow_pulls() {
  for (NodeIndex node : topology_.node(self_).sharers) {
    anti_entropy_.allow(node, may_pull_from(node));
    anti_entropy_.allow_background(node, !may_lack_removals(node));
  }
}

bool Steward::drop_if_stale(Now now) {
  Stamp limit = dropping_until_ != 0 ? dropping_until_ : completeness_.stale_until();
  if (limit == 0) return true;
  const bool is_first = std::exchange(dropping_until_, limit) == 0;
  gaps_.note_stale(completeness_.known());
  allow_pulls();
  // Nothing is dropped before all lanes know that no command may run here.
  if (is_first) bootstrap_.begin_anew(now);
  if (is_first || !may_drop(now) || !store_.drop_until(spared_after_, spared_)) return false;
  dropping_until_ = 0;
  drops_anyway_us_ = kNever;
  ++drops_;
  completeness_.begin_again(store_.clock(), !spared_.empty());
  completeness_.dropped(limit);
  frontier_.dropped();
  gaps_.begin_anew();
  bootstrap_.begin_anew(now);
  // This has dropped what was pulled before, too.
  (void)anti_entropy_.take_pulled();
  return true;
}

bool Steward::has_heard_all() const {
  return std::ranges::all_of(topology_.node(self_).sharers, [this](NodeIndex node) {
    return state_of(node) == NodeState::kDown ? absence_.is_forgotten(node)
                                              : completeness_.has_spoken(node);
  });
}

// Whatever has made this node stale is only at peers that are away.
bool Steward::is_cut_off() const {
  std::vector<NodeIndex> peers = topology_.node(self_).sharers;
  const size_t away =
      std::erase_if(peers, [this](NodeIndex node) { return state_of(node) == NodeState::kDown; });
  const bool expects_more = !has_heard_all() && !is_planted(PlantedFault::kDropsBesideEmpty);
  return away != 0 && std::ranges::all_of(peers, [&](NodeIndex node) {
           return completeness_.is_stale(node) ||
                  (expects_more && !completeness_.makes_stale(node));
         });
}

// Rule 18 of completeness.h. The node may still be stale, up to an earlier stamp.
void Steward::lower_horizon() {
  // One that returns after all has writes that no other node has.
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (absence_.is_given_up(node)) gaps_.parted(node, completeness_.known());
  }
  completeness_.lower_horizon();
  dropping_until_ = completeness_.stale_until();
  drops_anyway_us_ = kNever;
  if (dropping_until_ == 0 && completeness_.complete() != 0) bootstrap_.resume();
}

// Rule 8 of completeness.h.
bool Steward::may_drop(Now now) {
  if (has_begun_drop()) return true;
  if (would_flush_others_) return false;
  const bool is_orphan =
      completeness_.is_horizon_lost() && has_heard_all() && !is_planted(PlantedFault::kStaysStale);
  const int64_t late_us = now.mono_us + Bootstrap::kPatienceUs;
  drops_anyway_us_ = is_cut_off() && !is_orphan ? kNever : std::min(drops_anyway_us_, late_us);
  std::vector<NodeIndex> peers = topology_.node(self_).sharers;
  std::erase_if(peers, [this](NodeIndex node) { return state_of(node) <= NodeState::kLoading; });
  const bool can_replace = completeness_.can_replace(peers, dropping_until_);
  if (!can_replace && now.mono_us < drops_anyway_us_) return false;
  if (!can_replace && is_orphan) {
    lower_horizon();
    return false;
  }
  spared_ = can_replace ? SlotSet() : completeness_.best_slots();
  spared_after_ = gaps_.droppable(dropping_until_, completeness_.known());
  drops_anyway_us_ = 0;
  // Rule 15.
  completeness_.disclaim();
  dropped_known_ = stored_known_;
  was_stale_ = true;
  keep_lineage();
  return true;
}

// Rule 6 of gaps.h. A node of a third data center may have been away for much longer, and all that
// was written since would return.
Stamp Steward::parted_at(NodeIndex node) const {
  if (!absence_.awaits_majority()) return completeness_.complete();
  Stamp arrived = Completeness::kAll;
  for (const NodeIndex other : topology_.node(self_).sharers) {
    if (topology_.same_dc(other, node)) arrived = std::min(arrived, frontier_.arrived_from(other));
  }
  return std::max(arrived, completeness_.complete());
}

// Rule 7 of gaps.h.
void Steward::close_holes() {
  const Stamp mended = completeness_.close_holes();
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (!bootstrap_.has_pulled(node)) gaps_.left_holes(node, mended);
  }
  // As after a drop, the data is no backup until the node has published again.
  if (mended == 0) dropped_known_ = std::max<Stamp>(stored_known_, 1);
}

bool Steward::is_lagging() const {
  constexpr int64_t kLagMs = 2000;
  return std::ranges::any_of(topology_.node(self_).sharers, [this](NodeIndex node) {
    // A watermark of 0 is that of a stream which has only just begun.
    const Stamp watermark = frontier_.watermark_of(node);
    return View::may_write(state_of(node)) && !detector_.cannot_reach(node) && watermark != 0 &&
           stamp_ms(watermark) + kLagMs < stamp_ms(store_.clock());
  });
}

// A peer that is complete up to just now gets the writes of every node that shares its keys.
void Steward::look_at_cut_streams() {
  constexpr int64_t kRecentMs = 5000;
  const int64_t recent_ms = stamp_ms(store_.clock()) - kRecentMs;
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  for (NodeIndex silent : sharers) {
    if (!is_awaited(silent) || stamp_ms(frontier_.watermark_of(silent)) > recent_ms) continue;
    for (NodeIndex node : sharers) {
      const bool gets_its_writes = node != silent && stamp_ms(completes_[node]) > recent_ms &&
                                   topology_.overlap(node, silent);
      if (gets_its_writes) anti_entropy_.lacks_stream(node);
    }
  }
}

void Steward::demand_pulls(Now now) {
  if (is_lagging()) anti_entropy_.put_off(now);
  look_at_cut_streams();
  for (const AntiEntropy::Pulled& pulled : anti_entropy_.take_pulled()) {
    // This drops what was pulled, too.
    if (dropping_until_ != 0) continue;
    frontier_.pulled(pulled.node, pulled.watermark, pulled.known);
    if (!bootstrap_.is_filled()) completeness_.filled_from(pulled.node, pulled.supply);
    completeness_.pulled(pulled.node, pulled.supply);
    gaps_.pulled(pulled.node);
    bootstrap_.pulled(pulled.node, pulled.supply);
  }
  restoration_.advance(now);
  anti_entropy_.set_watermark(frontier_.watermark(store_.clock()));
  // A pull that is under way suffices.
  for (NodeIndex node : bootstrap_.wanted()) anti_entropy_.demand_since(node, 0);
  std::map<NodeIndex, Stamp> wanted = frontier_.wanted(store_.clock());
  for (NodeIndex node : frontier_.unpulled()) {
    // While it fills its memory, most slots would differ.
    if (state_of(node) > NodeState::kLoading) wanted.try_emplace(node, 0);
  }
  for (auto [node, since] : wanted) {
    // A peer that does not know all nodes would be asked again and again.
    if (!lacks_dcs_[node] || !has_last_dc()) anti_entropy_.demand_since(node, since);
  }
}

// Other data centers are waited for only if this one has no further rack.
Restoration::Peer Steward::as_restorer(NodeIndex node) const {
  const bool has_near = topology_.dcs()[topology_.node(self_).dc_index].racks.size() > 1;
  return {.state = state_of(node),
          .is_needed = is_awaited(node) && (topology_.same_dc(node, self_) || !has_near),
          .known = std::max(knowns_[node], completes_[node])};
}

void Steward::repair() {
  for (NodeIndex node : topology_.node(self_).sharers) anti_entropy_.demand(node);
}

}  // namespace dyno
