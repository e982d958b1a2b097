// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/leases.h"

#include "ring/core/planted_fault.h"

#include <utility>

namespace dyno {

Leases::Leases(const Topology& topology, NodeIndex self, int64_t began_us)
    : reservations_(topology.node(self).rack_number), peers_(kNodesMax) {
  for (Peer& peer : peers_) peer.promised_us = began_us + kPromisedUs;
  find_partners(topology, self);
  if (partners_.empty() && !is_suspended_) held_us_ = kNever;
}

void Leases::find_partners(const Topology& topology, NodeIndex self) {
  const Topology::Node& own = topology.node(self);
  partners_.clear();
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const bool is_near =
        node != self && topology.same_dc(node, self) && topology.overlap(self, node);
    peers_[node].is_near.store(is_near);
    if (is_near && intersect(own.ranges, topology.node(node).ranges)) partners_.push_back(node);
  }
  is_suspended_ = own.is_involved && topology.phase() >= ChangePhase::kJoint &&
                  !is_planted(PlantedFault::kLeasesInJoint);
}

void Leases::follow(Now now, const Topology& topology, NodeIndex self) {
  const std::pair before(partners_, is_suspended_);
  find_partners(topology, self);
  if (std::pair(partners_, is_suspended_) != before && !is_planted(PlantedFault::kLeasesInJoint))
    drop(now);
}

bool Leases::grant(Now now, NodeIndex node) {
  Peer& peer = peers_[node];
  bool is_passed_over = peer.passed_over.exchange(false) || peer.standing_in.load() > 0;
  if (is_passed_over) {
    const bool had_lease = peer.promised_us.load() - kPromisedUs > peer.passed_over_us;
    const bool is_soon = now.mono_us - peer.passed_over_us < kPassedOverMaxUs;
    if (had_lease) peer.pause_us = is_soon ? kPassedOverMaxUs : kPassedOverUs;
    peer.passed_over_us = now.mono_us;
  }
  if (now.mono_us < peer.passed_over_us + peer.pause_us) return false;
  // The promise comes before the check, so a write that begins in between sees it or is seen.
  peer.promised_us.store(now.mono_us + kPromisedUs);
  return peer.standing_in.load() == 0;
}

int64_t Leases::stand_in(NodeIndex node) {
  Peer& peer = peers_[node];
  peer.standing_in.fetch_add(1);
  peer.passed_over.store(true);
  return peer.promised_us.load();
}

void Leases::hold(Now now, NodeIndex node, int64_t sent_us, Stamp clock) {
  Peer& peer = peers_[node];
  // Ignores answers to heartbeats that were never sent, or were sent before drop().
  if (is_suspended_ || !is_partner(node) || sent_us < dropped_us_ || sent_us > now.mono_us) return;
  int64_t until_us = sent_us + kHeldUs;
  if (until_us <= now.mono_us) return;
  // Comes before held_us_: no lane may see the lease without the writes that it may have missed.
  if (peer.held_us <= now.mono_us) {
    disturbed_.store(std::max(disturbed_.load(), HybridClock::furthest_ahead(clock)));
  }
  peer.held_us = std::max(peer.held_us, until_us);
  int64_t least_us = kNever;
  for (const NodeIndex each : partners_) least_us = std::min(least_us, peers_[each].held_us);
  held_us_.store(least_us);
}

void Leases::drop(Now now) {
  dropped_us_ = now.mono_us + 1;
  for (const NodeIndex node : partners_) peers_[node].held_us = 0;
  held_us_.store(partners_.empty() && !is_suspended_ ? kNever : 0);
}

}  // namespace dyno
