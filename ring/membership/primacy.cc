// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/primacy.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

bool Primacy::Peer::has_sent(Stamp stamp) const {
  return stamp == 0 || (!applied.empty() && std::ranges::min(applied) >= stamp);
}

bool Primacy::Peer::lacks_links() const {
  if (has_dialed.empty()) return false;
  return is_sparse ? !has_dialed.front() : std::ranges::count(has_dialed, false) != 0;
}

std::vector<Primacy::Segment> Primacy::segments_of(const Topology& topology, NodeIndex self) {
  const Topology::Node& own = topology.node(self);
  const std::vector<RackNumber>& racks = topology.dcs()[own.dc_index].racks;
  std::map<std::vector<NodeIndex>, Token> found;
  // Owners change only where the range of some node begins.
  for (const Topology::Node& node : topology.nodes()) {
    if (node.dc_index != own.dc_index) continue;
    for (const TokenRange& range : node.ranges) {
      if (!topology.owns(self, range.first)) continue;
      std::vector<NodeIndex> replicas;
      for (const RackNumber rack : racks) {
        if (rack != own.rack_number) replicas.push_back(topology.owner(rack, range.first));
      }
      found.emplace(std::move(replicas), range.first);
    }
  }
  std::vector<Segment> segments;
  segments.reserve(found.size());
  for (const auto& [replicas, token] : found) segments.push_back({token, replicas});
  return segments;
}

Primacy::Primacy(const Topology& topology, NodeIndex self, uint16_t lanes, bool is_preferred)
    : topology_(topology), self_(self), is_preferred_(is_preferred), yielded_(lanes) {
  follow();
}

// What was run beside a former replica is covered by the handoff (ring/change/handoff.h).
void Primacy::follow() {
  peers_.resize(topology_.nodes().size());
  segments_ = segments_of(topology_, self_);
  std::set<NodeIndex> replicas;
  for (const Segment& segment : segments_) {
    replicas.insert(segment.replicas.begin(), segment.replicas.end());
  }
  for (const NodeIndex node : replicas_) {
    if (replicas.contains(node)) continue;
    Peer& peer = peers_[node];
    peer.is_claimed = peer.may_run = peer.has_yielded = peer.is_passed_over = false;
    peer.awaited_since_us = kNever;
  }
  replicas_.assign(replicas.begin(), replicas.end());
}

void Primacy::replace_process(NodeIndex node, uint16_t lanes) {
  Peer& peer = peers_[node];
  peer.has_reported = peer.has_yielded = peer.is_passed_over = false;
  peer.report = {};
  peer.applied.assign(lanes, 0);
  peer.has_dialed.assign(lanes, false);
}

void Primacy::reached_by(NodeIndex node, uint16_t lane) {
  std::vector<bool>& lanes = peers_[node].has_dialed;
  if (lane < lanes.size()) lanes[lane] = true;
}

void Primacy::heard(NodeIndex node, const Heartbeat& head, const PrimaryReport& report) {
  Peer& peer = peers_[node];
  peer.has_reported = true;
  peer.report = report;
  peer.clock = head.stamp;
  peer.has_yielded |= peer.is_claimed && report.yields && head.number > peer.asked_before_claim;
}

void Primacy::applied(NodeIndex node, uint16_t lane, Stamp stamp) {
  std::vector<Stamp>& lanes = peers_[node].applied;
  if (lane < lanes.size()) lanes[lane] = stamp;
}

void Primacy::lane_yielded(uint16_t lane, uint64_t handover, Stamp clock) {
  yielded_[lane] = handover;
  const uint64_t reached = std::ranges::min(yielded_);
  for (const NodeIndex node : replicas_) {
    Peer& peer = peers_[node];
    if (!peer.may_run || peer.is_claimed || peer.handover > reached) continue;
    peer.may_run = false;
    peer.ran_until = clock;
  }
}

PrimaryReport Primacy::report_for(NodeIndex node) const {
  const Peer& peer = peers_[node];
  return {.is_candidate = is_candidate_,
          .is_preferred = is_preferred_,
          .yields = !peer.is_claimed && !peer.may_run,
          .ran_until = peer.may_run ? PrimaryReport::kRunning : peer.ran_until};
}

Primacy::Hurry Primacy::take_hurry(Now now) {
  if (now.mono_us < next_hurry_us()) return Hurry::kNone;
  hurried_us_ = now.mono_us;
  return std::exchange(hurry_, Hurry::kNone);
}

void Primacy::decide(View* view) {
  rank(view);
  if (view->nodes[self_].state != NodeState::kNormal || view->is_handoff_late) {
    is_candidate_ = false;
  } else if (!is_candidate_) {
    is_candidate_ = may_stand(*view) && !would_strand_requests(*view);
  } else if (is_kept_waiting(*view)) {
    is_candidate_ = false;
    resigned_until_us_ = now_us_ + kPatienceUs;
  }
  view->nodes[self_].primary_rank = is_candidate_ ? own_rank() : View::kNoCandidate;
  claim(*view);
  settle(view);
  view->handovers = handovers_;
}

void Primacy::rank(View* view) const {
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    const Peer& peer = peers_[node];
    View::NodeView& seen = view->nodes[node];
    if (peer.report.is_candidate && seen.state == NodeState::kNormal) {
      seen.primary_rank =
          View::primary_rank(peer.report.is_preferred, topology_.node(node).rack_number);
    }
  }
}

// After a partition each side lacks writes of the other. Their order is lost anyway, so the node
// that goes on does not wait for the one that has resigned.
bool Primacy::has_writes_of(const View& view, NodeIndex node, Stamp until) const {
  const Peer& peer = peers_[node];
  return peer.has_sent(until) || (peer.is_passed_over && !view.nodes[node].is_candidate()) ||
         is_planted(PlantedFault::kPrimaryLacksStream);
}

bool Primacy::may_stand(const View& view) const {
  constexpr Stamp kLag = Stamp{kLagMs} << kStampMsShift;
  return now_us_ >= resigned_until_us_ && std::ranges::all_of(replicas_, [&](NodeIndex node) {
           const Peer& peer = peers_[node];
           if (view.nodes[node].state == NodeState::kDown) return true;
           const Stamp lately = peer.clock - std::min(peer.clock, kLag);
           return peer.has_reported &&
                  has_writes_of(view, node, std::min(peer.report.ran_until, lately));
         });
}

// Others may take seconds to find a node that has a new address. Meanwhile its keys stay where they
// are, provided that they all have a primary.
bool Primacy::would_strand_requests(const View& view) const {
  const uint16_t dc = topology_.node(self_).dc_index;
  for (const Segment& segment : segments_) {
    if (view.primary_of(topology_, dc, segment.token) == kNoNode) return false;
  }
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    const bool is_there =
        topology_.same_dc(node, self_) && view.nodes[node].state != NodeState::kDown;
    if (is_there && peers_[node].lacks_links()) return true;
  }
  return false;
}

bool Primacy::is_kept_waiting(const View& view) const {
  return std::ranges::any_of(replicas_, [&](NodeIndex node) {
    return view.nodes[node].is_candidate() && peers_[node].awaited_since_us < now_us_ - kPatienceUs;
  });
}

void Primacy::claim(const View& view) {
  const uint16_t dc = topology_.node(self_).dc_index;
  std::vector<bool> wanted(peers_.size());
  for (const Segment& segment : segments_) {
    if (view.primary_of(topology_, dc, segment.token) != self_) continue;
    for (const NodeIndex node : segment.replicas) wanted[node] = true;
  }
  const uint64_t next_handover = handovers_ + 1;
  for (const NodeIndex node : replicas_) {
    Peer& peer = peers_[node];
    if (peer.is_claimed == wanted[node]) continue;
    peer.is_claimed = wanted[node];
    peer.has_yielded = false;
    peer.asked_before_claim = peer.asked;
    if (!peer.is_claimed && peer.may_run) peer.handover = handovers_ = next_handover;
  }
}

// A peer that has yielded runs again only if it takes this node for down. It then says so.
bool Primacy::is_settled_with(const View& view, NodeIndex node) const {
  const Peer& peer = peers_[node];
  if (view.nodes[node].state == NodeState::kDown) return true;
  if (peer.report.ran_until == PrimaryReport::kRunning || !peer.has_yielded) {
    return is_planted(PlantedFault::kPrimaryWithoutYield);
  }
  return has_writes_of(view, node, peer.report.ran_until);
}

void Primacy::settle(View* view) {
  for (const NodeIndex node : replicas_) {
    Peer& peer = peers_[node];
    const bool is_awaited = peer.is_claimed && !is_settled_with(*view, node);
    view->nodes[node].holds_up_primary = is_awaited;
    peer.awaited_since_us = is_awaited ? std::min(peer.awaited_since_us, now_us_) : kNever;
    if (peer.has_reported && peer.has_sent(peer.report.ran_until)) peer.is_passed_over = false;
  }
  view->is_primary_of_own = true;
  for (const Segment& segment : segments_) {
    if (!view->is_settled_primary(topology_, self_, segment.token)) {
      view->is_primary_of_own = false;
      continue;
    }
    for (const NodeIndex node : segment.replicas) {
      peers_[node].may_run = true;
      peers_[node].is_passed_over |= view->nodes[node].state == NodeState::kDown;
    }
  }
}

}  // namespace dyno
