// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/repair_scheduler.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

namespace dyno {

RepairScheduler::RepairScheduler(const Topology& topology, NodeIndex self,
                                 const AntiEntropyOptions& options, Store store, Outbox& outbox,
                                 const Membership& members, DataStatus& data,
                                 const StaleDataPurge& purge)
    : anti_entropy(topology, self, options, store.slots, store.merges, outbox),
      restoration(topology, self, store.losses, store.clock, anti_entropy,
                  [this](NodeIndex node) { return as_restorer(node); }),
      fill(topology, self, members, anti_entropy),
      topology_(topology),
      self_(self),
      clock_(store.clock),
      traits_(store.traits),
      members_(members),
      data_(data),
      purge_(purge) {}

void RepairScheduler::follow(Now now, const Topology& before) {
  anti_entropy.follow(now, before);
  restoration.follow();
  fill.follow();
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (before.overlap(self_, node)) continue;
    const PeerReports::Report& report = members_.reports.of(node);
    anti_entropy.peer_seen(node, report.process.incarnation);
    if (members_.detector.is_linked(node)) anti_entropy.link_up(now, node);
    note_supply(node);
  }
  allow_pulls();
}

void RepairScheduler::discard_pulled() {
  (void)anti_entropy.take_pulled();
  fill.begin_anew();
  fill.follow();
}

// A crowded store drops tombstones early. A peer that is still taking the writes that it has missed
// has some keys without their removal, and would bring them back.
bool RepairScheduler::may_pull_from(NodeIndex node) const {
  const Bootstrap& bootstrap = data_.bootstrap;
  if (data_.state_of(node) == NodeState::kLoading && bootstrap.is_filled() &&
      traits_.is_crowded()) {
    return false;
  }
  return !purge_.is_active() && bootstrap.may_pull() && !bootstrap.defers(node) &&
         !(fill.defers(node) && (bootstrap.is_filled() || !fill.streams(node))) &&
         data_.completeness.trusts(node);
}

// The same goes for a peer that serves, but gets some node's writes late. What is demanded of it is
// still pulled: it may lag for good, and have writes that no other node has.
bool RepairScheduler::may_lack_removals(NodeIndex node) const {
  constexpr int64_t kBehindMs = 5000;  // Half of what tombstones last: Replica::early_horizon().
  const int64_t complete_ms = stamp_ms(members_.reports.of(node).complete);
  return complete_ms + kBehindMs < stamp_ms(data_.completeness.complete()) && traits_.is_crowded();
}

void RepairScheduler::allow_pulls() {
  for (NodeIndex node : topology_.node(self_).sharers) {
    allow_pulls_from(node);
    anti_entropy.allow_background(node, !may_lack_removals(node));
  }
}

void RepairScheduler::note_supply(NodeIndex node) {
  std::optional<Supply> supply;
  if (!members_.is_down(node)) {
    supply = Supply{.serves = members_.detector.state_of(node) != NodeState::kLoading,
                    .complete = members_.reports.of(node).complete,
                    .born = data_.completeness.born_of(node)};
  }
  anti_entropy.heard(node, supply, members_.detector.least_round_trip_us(node));
}

bool RepairScheduler::is_lagging() const {
  constexpr int64_t kLagMs = 2000;
  return std::ranges::any_of(topology_.node(self_).sharers, [this](NodeIndex node) {
    // A watermark of 0 is that of a stream which has only just begun.
    const Stamp watermark = data_.frontier.watermark_of(node);
    return View::may_write(data_.state_of(node)) && !members_.detector.cannot_reach(node) &&
           watermark != 0 && stamp_ms(watermark) + kLagMs < stamp_ms(clock_.clock());
  });
}

// A peer that is complete up to just now gets the writes of every node that shares its keys.
void RepairScheduler::look_at_cut_streams() {
  constexpr int64_t kRecentMs = 5000;
  const int64_t recent_ms = stamp_ms(clock_.clock()) - kRecentMs;
  const auto is_recent = [recent_ms](Stamp stamp) { return stamp_ms(stamp) > recent_ms; };
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  for (NodeIndex silent : sharers) {
    if (!members_.is_awaited(silent) || is_recent(data_.frontier.watermark_of(silent))) continue;
    for (NodeIndex node : sharers) {
      const bool gets_its_writes = node != silent &&
                                   is_recent(members_.reports.of(node).complete) &&
                                   topology_.overlap(node, silent);
      if (gets_its_writes) anti_entropy.lacks_stream(node);
    }
  }
}

void RepairScheduler::count_pulled() {
  // It drops what was pulled, too.
  if (purge_.is_active()) return discard_pulled();
  for (const AntiEntropy::Pulled& pulled : anti_entropy.take_pulled()) {
    data_.frontier.pulled(pulled.node, pulled.watermark,
                          pulled.known.empty() ? members_.reports.known() : pulled.known);
    fill.pulled(pulled);
    if (!data_.bootstrap.is_filled()) data_.completeness.filled_from(pulled.node, pulled.supply);
    data_.completeness.pulled(pulled.node, pulled.supply);
    data_.gaps.pulled(pulled.node);
    data_.bootstrap.pulled(pulled.node, pulled.supply);
  }
}

void RepairScheduler::demand_pulls(Now now) {
  if (is_lagging()) anti_entropy.put_off(now);
  look_at_cut_streams();
  count_pulled();
  restoration.advance(now);
  fill.look();
  anti_entropy.set_watermark(data_.frontier.watermark(clock_.clock()));
  // A pull that is under way suffices.
  for (NodeIndex node : data_.bootstrap.wanted()) anti_entropy.demand_since(node, 0);
  std::map<NodeIndex, Stamp> wanted = data_.frontier.wanted(clock_.clock());
  for (NodeIndex node : data_.frontier.unpulled()) {
    // While it fills its memory, most slots would differ.
    if (data_.state_of(node) > NodeState::kLoading) wanted.try_emplace(node, 0);
  }
  for (auto [node, since] : wanted) anti_entropy.demand_since(node, since);
}

bool RepairScheduler::advance_fill() {
  if (fill.is_done() || purge_.is_active()) return false;
  count_pulled();
  fill.look();
  allow_pulls();
  return fill.is_done();
}

void RepairScheduler::demand_all() {
  for (NodeIndex node : topology_.node(self_).sharers) anti_entropy.demand(node);
}

// Other data centers are waited for only if this one has no further rack.
Restoration::Peer RepairScheduler::as_restorer(NodeIndex node) const {
  const bool has_near = topology_.dcs()[topology_.node(self_).dc_index].racks.size() > 1;
  const PeerReports::Report& report = members_.reports.of(node);
  return {.state = data_.state_of(node),
          .is_needed = members_.is_awaited(node) && (topology_.same_dc(node, self_) || !has_near),
          .known = std::max(report.known_near, report.complete)};
}

}  // namespace dyno
