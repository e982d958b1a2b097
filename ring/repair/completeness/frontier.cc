// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/frontier.h"

#include <algorithm>
#include <limits>

#include "ring/core/incarnation.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr Stamp kLargest = std::numeric_limits<Stamp>::max();

}  // namespace

Stamp Frontier::Peer::watermark() const {
  if (is_planted(PlantedFault::kFirstLaneOnly) && !lanes.empty()) return lanes[0].watermark;
  Stamp least = lanes.empty() ? 0 : kLargest;
  for (const Lane& lane : lanes) least = std::min(least, lane.watermark);
  return least;
}

Stamp Frontier::Peer::published() const {
  Stamp least = lanes.empty() ? 0 : kLargest;
  for (const Lane& lane : lanes) least = std::min(least, lane.published);
  return least;
}

Stamp Frontier::Peer::arrived() const {
  const Stamp least = std::min(watermark(), unsent_after.value_or(kLargest));
  return predecessor ? std::min(least, predecessor->reached) : least;
}

Stamp Frontier::Peer::known() const {
  if (!forgotten) return arrived();
  return predecessor ? predecessor->reached : kLargest;
}

void Frontier::Peer::await_own_pull() {
  unsent_after = std::min(unsent_after.value_or(kLargest), watermark());
}

Frontier::Frontier(const Topology& topology, NodeIndex self, StateAge age) : age_(age) {
  follow(topology, self);
}

void Frontier::follow(const Topology& topology, NodeIndex self) {
  for (auto each = peers_.begin(); each != peers_.end();) {
    const NodeIndex node = (each++)->first;
    if (topology.overlap(self, node) || is_planted(PlantedFault::kAwaitsDeparted)) continue;
    peers_.erase(node);
    pass_over(node);
  }
  for (NodeIndex node : topology.node(self).sharers) {
    peers_[node].is_near = topology.same_dc(node, self);
  }
  const ChangePhase phase = topology.phase();
  stands_still_ = topology.node(self).is_involved && !is_planted(PlantedFault::kHorizonMoves) &&
                  (phase == ChangePhase::kPrepare || phase == ChangePhase::kCopy);
}

void Frontier::begin(Stamp horizon) {
  horizon_ = horizon;
  returned_ = horizon + 1;
}

// Rule 4, for what the peer's current incarnation has reached.
void Frontier::await_pulls(NodeIndex node, Peer& peer, Stamp clock) {
  Predecessor predecessor;
  predecessor.reached = peer.watermark();
  if (peer.predecessor) {
    predecessor.reached = std::min(predecessor.reached, peer.predecessor->reached);
  }
  predecessor.since = HybridClock::furthest_ahead(clock);
  for (const auto& [other, state] : peers_) {
    if (other != node && !state.forgotten) predecessor.unpulled.insert(other);
  }
  peer.predecessor.reset();
  if (is_planted(PlantedFault::kPredecessorDropped)) return;
  if (!predecessor.unpulled.empty()) peer.predecessor = std::move(predecessor);
}

void Frontier::peer_seen(NodeIndex node, uint32_t incarnation, uint16_t lanes, Stamp clock) {
  auto found = peers_.find(node);
  if (found == peers_.end() || !is_later_incarnation(incarnation, found->second.incarnation))
    return;
  Peer& peer = found->second;
  await_pulls(node, peer, clock);
  if (!is_planted(PlantedFault::kPredecessorDropped)) peer.await_own_pull();
  // The samples count what the peer's predecessor knew, which may be lost.
  samples_.clear();
  if (peer.incarnation == 0) returned_ = HybridClock::furthest_ahead(clock);
  peer.incarnation = incarnation;
  peer.forgotten = false;
  peer.lanes.assign(lanes, {});
}

void Frontier::mark(NodeIndex node, uint32_t incarnation, uint16_t lane, Stamp watermark,
                    Stamp published, Stamp clock) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.incarnation != incarnation ||
      lane >= found->second.lanes.size()) {
    return;
  }
  Lane& entry = found->second.lanes[lane];
  const Stamp limit = HybridClock::furthest_ahead(clock);
  if (std::max(watermark, published) > limit) ++found->second.marks_ahead;
  entry.watermark = std::max(entry.watermark, std::min(watermark, limit));
  entry.published = std::max(entry.published, std::min(published, limit));
  if (published == 0) entry.published = 0;
}

void Frontier::pulled(NodeIndex node, Stamp watermark, const std::vector<KnownNode>& known) {
  for (auto& [other, peer] : peers_) {
    const auto said = std::ranges::find(known, other, &KnownNode::node);
    const bool has_heard =
        said != known.end() && !is_later_incarnation(peer.incarnation, said->incarnation);
    if (other == node && has_heard) peer.unsent_after.reset();
    if (!peer.predecessor || watermark < peer.predecessor->since) continue;
    // A node that has restarted since will never hear of a peer that is given up.
    if (!has_heard && !peer.forgotten) {
      // It cannot hear of a peer that is down, whose watermark stands still meanwhile.
      peer.predecessor->again = HybridClock::furthest_ahead(watermark);
      continue;
    }
    peer.predecessor->unpulled.erase(node);
    if (peer.predecessor->unpulled.empty()) peer.predecessor.reset();
  }
}

void Frontier::dropped() {
  // Their watermarks tell nothing: the donors may lack what one that was given up had sent here.
  for (auto& [node, peer] : peers_) peer.unsent_after = 0;
}

void Frontier::peers_are_at(Stamp clock) {
  returned_ = std::min(returned_, HybridClock::furthest_ahead(clock));
  for (auto& [node, peer] : peers_) {
    if (!peer.predecessor) continue;
    Stamp& since = peer.predecessor->since;
    since = std::min(since, HybridClock::furthest_ahead(clock));
  }
}

void Frontier::give_up(NodeIndex node, Stamp clock) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.forgotten) return;
  await_pulls(node, found->second, clock);
  found->second.forgotten = true;
  pass_over(node);
}

// Rule 4 does not wait for pulls from this node: nothing can be pulled from it.
void Frontier::pass_over(NodeIndex node) {
  for (auto& [other, peer] : peers_) {
    if (!peer.predecessor) continue;
    peer.predecessor->unpulled.erase(node);
    if (peer.predecessor->unpulled.empty()) peer.predecessor.reset();
  }
}

void Frontier::remember(NodeIndex node, Stamp clock) {
  auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.forgotten) return;
  // Samples that were taken without this peer would make it stale again and again.
  samples_.clear();
  returned_ = HybridClock::furthest_ahead(clock);
  found->second.forgotten = false;
  found->second.predecessor.reset();
  found->second.await_own_pull();
}

uint32_t Frontier::incarnation_of(NodeIndex node) const {
  auto found = peers_.find(node);
  return found == peers_.end() ? 0 : found->second.incarnation;
}

Stamp Frontier::watermark(Stamp clock) const {
  Stamp least = clock;
  for (const auto& [node, peer] : peers_) {
    if (!peer.forgotten) least = std::min(least, peer.watermark());
  }
  return least;
}

std::pair<Stamp, Stamp> Frontier::watermark_range(Stamp clock) const {
  if (peers_.empty()) return {clock, clock};
  std::pair<Stamp, Stamp> range{kLargest, 0};
  for (const auto& [node, peer] : peers_) {
    const Stamp watermark = peer.forgotten ? 0 : peer.watermark();
    range = {std::min(range.first, watermark), std::max(range.second, watermark)};
  }
  return range;
}

Stamp Frontier::published(Stamp clock) const {
  Stamp least = clock;
  for (const auto& [node, peer] : peers_) least = std::min(least, peer.known());
  return least;
}

std::vector<NodeIndex> Frontier::passed_over() const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.forgotten) nodes.push_back(node);
  }
  return nodes;
}

Stamp Frontier::known_near(Stamp clock) const {
  Stamp least = clock;
  for (const auto& [node, peer] : peers_) {
    if (peer.is_near) least = std::min(least, peer.known());
  }
  return least;
}

std::map<NodeIndex, Stamp> Frontier::wanted(Stamp clock) const {
  Stamp complete = watermark(clock);
  std::map<NodeIndex, Stamp> nodes;
  for (const auto& [node, peer] : peers_) {
    if (!peer.predecessor || std::max(peer.predecessor->since, peer.predecessor->again) > complete)
      continue;
    for (NodeIndex other : peer.predecessor->unpulled) {
      nodes[other] = std::max(nodes[other], peer.predecessor->since);
    }
  }
  return nodes;
}

std::vector<NodeIndex> Frontier::unpulled() const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.unsent_after && !peer.forgotten) nodes.push_back(node);
  }
  return nodes;
}

void Frontier::handle_timeout(Now now, Stamp clock, Stamp own, bool has_majority) {
  if (now.mono_us < next_sample_us_) return;
  next_sample_us_ = now.mono_us + kSampleUs;
  Stamp least = std::min(published(clock), own);
  for (const auto& [node, peer] : peers_) {
    if (!peer.forgotten) least = std::min(least, peer.published());
  }
  if (has_majority) known_by_all_ = std::max(known_by_all_, least);
  if (!stands_still_) samples_.push_back({now.mono_us, least});
  int64_t age_us = is_planted(PlantedFault::kUnagedFrontier) ? 0 : age_.kept_us;
  if (is_planted(PlantedFault::kFixedGrace)) {
    horizon_ = clock - std::min(clock, Stamp{200} << kStampMsShift);
  }
  while (!samples_.empty() && samples_.front().first + age_us <= now.mono_us) {
    horizon_ = std::max(horizon_, samples_.front().second);
    samples_.pop_front();
  }
}

uint64_t Frontier::marks_ahead() const {
  uint64_t sum = 0;
  for (const auto& [node, peer] : peers_) sum += peer.marks_ahead;
  return sum;
}

std::string Frontier::describe() const {
  std::string text = "horizon " + std::to_string(horizon_);
  text += horizon_ < returned_ ? ", tombstones stay since a node has returned\n" : "\n";
  for (const auto& [node, peer] : peers_) {
    text += std::to_string(node) + " incarnation " + std::to_string(peer.incarnation) +
            " watermark " + std::to_string(peer.watermark()) + " published " +
            std::to_string(peer.published());
    if (peer.marks_ahead != 0) text += " marks ahead " + std::to_string(peer.marks_ahead);
    if (peer.forgotten) text += " forgotten";
    if (peer.unsent_after) text += " to be pulled from";
    if (peer.predecessor) {
      text += " predecessor reached " + std::to_string(peer.predecessor->reached) + ", pull from";
      for (NodeIndex other : peer.predecessor->unpulled) text += " " + std::to_string(other);
    }
    text += "\n";
  }
  return text;
}

}  // namespace dyno
