// SPDX-License-Identifier: Apache-2.0
#include "ring/completeness.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ring/planted_fault.h"

namespace dyno {

Completeness::Completeness(const Topology& topology, NodeIndex self)
    : topology_(topology), self_(self) {
  for (NodeIndex node : topology.node(self).sharers) peers_[node];
}

// While others wait for this node, no horizon passes what it has published.
void Completeness::published(Stamp stamp) {
  published_ = std::max(published_, stamp);
  known_ = std::max(known_, stamp);
  complete_ = std::max(complete_, stamp);
  const bool is_known = takes_part() && !is_planted(PlantedFault::kTrustsGivenUp);
  sound_ = is_known ? published_ : std::max(sound_, published_);
}

void Completeness::set_horizon(Stamp horizon, Stamp known_by_all) {
  note_horizon(self_, horizon);
  own_horizon_ = std::max(own_horizon_, horizon);
  known_by_all_ = std::max(known_by_all_, known_by_all);
  std::erase_if(inherited_, [this](const auto& entry) { return entry.second <= own_horizon_; });
}

void Completeness::note_horizon(NodeIndex source, Stamp horizon) {
  horizon_ = std::max(horizon_, horizon);
  for (auto& [node, peer] : peers_) {
    if (peer.horizon < horizon && topology_.overlap(source, node)) peer.horizon = horizon;
  }
}

Horizons Completeness::sources_of(NodeIndex node, Stamp horizon, Horizons sources) const {
  if (sources.nodes.empty()) sources.nodes.push_back({node, horizon});
  // The peer's list may be longer: then the peer answers for the nodes that this one lacks.
  for (NodeHorizon& source : sources.nodes) {
    if (source.node >= topology_.nodes().size()) source.node = node;
  }
  return sources;
}

void Completeness::heard(NodeIndex node, const Said& said) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.has_spoken = true;
  peer.said = said;
  heard_horizon(node, said.horizon, said.sources);
  if (said.serves && trusts(node)) peer.sound = std::min(peer.sound, said.sound);
}

void Completeness::heard_horizon(NodeIndex node, Stamp horizon, const Horizons& sources) {
  if (!peers_.contains(node)) return;
  for (const NodeHorizon& each : sources_of(node, horizon, sources).nodes)
    note_horizon(each.node, each.horizon);
}

void Completeness::peer_seen(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.has_spoken = false;
  found->second.said = {};
}

void Completeness::filled_from(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const Said& said = found->second.said;
  donors_[node] = std::max(donors_[node], said.complete);
  complete_ = std::max(complete_, complete_by_donors());
  for (const auto& [source, horizon] : sources_of(node, said.horizon, said.sources).nodes) {
    inherited_[source] = std::max(inherited_[source], horizon);
  }
  found->second.sound = std::min(found->second.sound, said.sound);
}

// The largest stamp such that every key had a donor that was complete up to there.
Stamp Completeness::complete_by_donors() const {
  std::multimap<Stamp, NodeIndex, std::greater<>> by_stamp;
  for (const auto& [node, complete] : donors_) by_stamp.emplace(complete, node);
  std::vector<NodeIndex> nodes;
  for (const auto& [complete, node] : by_stamp) {
    nodes.push_back(node);
    if (topology_.is_covered(self_, nodes)) return complete;
  }
  return 0;
}

Horizons Completeness::horizons_for(NodeIndex peer) const {
  Horizons horizons{{{self_, own_horizon_}}};
  for (const auto& [source, horizon] : inherited_) {
    const bool concerns =
        topology_.overlap(source, peer) || is_planted(PlantedFault::kForeignHorizon);
    if (concerns && horizon > own_horizon_) horizons.nodes.push_back({source, horizon});
  }
  return horizons;
}

// This node knows of everything that was removed up to what it has published, and keeps the
// tombstones that the horizon has not passed.
Stamp Completeness::sound_from(const Peer& peer) const {
  return std::max(peer.sound, known_);
}

Stamp Completeness::sound_for(NodeIndex peer) const {
  if (takes_part()) return kAll;
  Stamp sound = sound_;
  for (const auto& [node, source] : peers_) {
    if (topology_.overlap(node, peer)) sound = std::min(sound, sound_from(source));
  }
  return sound;
}

bool Completeness::trusts(NodeIndex node) const {
  auto found = peers_.find(node);
  if (found == peers_.end() || is_planted(PlantedFault::kTrustsOldData)) return true;
  return found->second.has_spoken && found->second.said.sound >= found->second.horizon;
}

bool Completeness::can_fill(NodeIndex node) const {
  auto found = peers_.find(node);
  return found == peers_.end() || found->second.said.complete >= dropped_;
}

Stamp Completeness::stale_until() const {
  if (is_planted(PlantedFault::kTrustsOldData)) return 0;
  const auto is_sound = [this](const auto& entry) {
    return sound_from(entry.second) >= entry.second.horizon;
  };
  if (sound_ >= horizon_ && std::ranges::all_of(peers_, is_sound)) return 0;
  // Rule 6.
  return published_ == 0 ? horizon_ : std::max<Stamp>(known_by_all_, 1);
}

bool Completeness::can_replace(std::vector<NodeIndex> nodes, Stamp limit) const {
  std::erase_if(nodes, [&](NodeIndex node) { return peers_.at(node).said.complete < limit; });
  return topology_.is_covered(self_, nodes);
}

void Completeness::dropped(Stamp limit) {
  dropped_ = std::max(dropped_, limit);
  complete_ = own_horizon_ = known_ = 0;
  donors_.clear();
  inherited_.clear();
  const bool was_given_up = std::exchange(published_, 0) != 0;
  // A peer may have reported a later horizon in the meantime.
  if (!was_given_up && horizon_ > limit) return;
  sound_ = kAll;
  for (auto& [node, peer] : peers_) peer.sound = kAll;
}

std::string Completeness::describe() const {
  std::string text = "complete " + std::to_string(complete_) + " sound " +
                     (sound_ == kAll ? "all" : std::to_string(sound_)) + " latest horizon " +
                     std::to_string(horizon_) + "\n";
  for (const auto& [node, peer] : peers_) {
    if (peer.has_spoken && !trusts(node)) text += std::to_string(node) + " is not trusted\n";
  }
  return text;
}

}  // namespace dyno
