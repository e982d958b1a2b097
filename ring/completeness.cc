// SPDX-License-Identifier: Apache-2.0
#include "ring/completeness.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ring/planted_fault.h"

namespace dyno {
namespace {

bool has(const std::vector<NodeIndex>& nodes, NodeIndex node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

}  // namespace

Completeness::Completeness(const Topology& topology, NodeIndex self)
    : topology_(topology), self_(self) {
  for (NodeIndex node : topology.node(self).sharers) {
    peers_[node];
    unmet_[node];
  }
}

void Completeness::begin(Stamp complete, const Unmet& unmet) {
  complete_ = sound_ = known_ = complete;
  std::erase_if(unmet_, [&](const auto& entry) { return !has(unmet.nodes, entry.first); });
}

// While others wait for this node, no horizon passes what it has published.
void Completeness::published(Stamp stamp) {
  published_ = std::max(published_, stamp);
  known_ = std::max(known_, stamp);
  complete_ = std::max(complete_, stamp);
  const bool is_known = takes_part() && !is_planted(PlantedFault::kTrustsGivenUp);
  sound_ = is_known ? published_ : std::max(sound_, published_);
}

void Completeness::joins(Stamp clock) {
  if (joined_ == kAll) joined_ = std::max(clock, horizon_);
}

void Completeness::raise_horizon(Stamp horizon) {
  horizon_ = std::max(horizon_, horizon);
  const bool is_given_up = horizon_ > joined_ && !takes_part();
  if (is_given_up && !is_planted(PlantedFault::kTrustsGivenUp)) limit_sound(joined_);
}

void Completeness::set_horizon(Stamp horizon, Stamp known_by_all) {
  raise_horizon(horizon);
  own_horizon_ = std::max(own_horizon_, horizon);
  known_by_all_ = std::max(known_by_all_, known_by_all);
  std::erase_if(inherited_, [this](const auto& entry) { return entry.second <= own_horizon_; });
}

void Completeness::heard(NodeIndex node, Said said) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  if (said.sources.nodes.empty()) said.sources.nodes.push_back({node, said.horizon});
  raise_horizon(said.horizon);
  Peer& peer = found->second = {true, std::move(said)};
  if (peer.said.serves && trusts(node)) limit_sound(peer.said.sound);
}

void Completeness::heard_horizon(NodeIndex node, Stamp horizon) {
  if (peers_.contains(node)) raise_horizon(horizon);
}

void Completeness::peer_seen(NodeIndex node) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second = {};
}

void Completeness::filled_from(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const Said& said = found->second.said;
  donors_[node] = std::max(donors_[node], said.complete);
  complete_ = std::max(complete_, complete_by_donors());
  for (const auto& [source, horizon] : said.sources.nodes) {
    // The peer's list may be longer: then the peer answers for the nodes that this one lacks.
    Stamp& inherited = inherited_[source < topology_.nodes().size() ? source : node];
    inherited = std::max(inherited, horizon);
  }
  limit_sound(said.sound);
}

void Completeness::pulled(NodeIndex node) {
  const auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.has_spoken) return;
  unmet_.erase(node);
  for (auto& [other, relays] : unmet_) {
    const bool has_met = !has(found->second.said.unmet.nodes, other);
    if (has_met && !has(relays, node)) relays.push_back(node);
  }
  std::erase_if(unmet_,
                [this](const auto& entry) { return topology_.is_covered(self_, entry.second); });
}

Unmet Completeness::unmet() const {
  Unmet unmet;
  for (const auto& [node, relays] : unmet_) unmet.nodes.push_back(node);
  return unmet;
}

bool Completeness::lacks_own_data(const Peer& peer) const {
  return has(peer.said.unmet.nodes, self_) && !is_planted(PlantedFault::kDropsOnlyCopy);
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
void Completeness::limit_sound(Stamp sound) {
  sound_ = std::min(sound_, std::max(sound, known_));
}

bool Completeness::trusts(NodeIndex node) const {
  auto found = peers_.find(node);
  if (found == peers_.end() || is_planted(PlantedFault::kTrustsOldData)) return true;
  return found->second.has_spoken && found->second.said.sound >= horizon_;
}

bool Completeness::can_fill(NodeIndex node) const {
  auto found = peers_.find(node);
  return found == peers_.end() || found->second.said.complete >= dropped_;
}

Stamp Completeness::stale_until() const {
  if (is_planted(PlantedFault::kTrustsOldData)) return 0;
  if (sound_ >= horizon_) return 0;
  // Rules 10 and 6.
  return published_ == 0 ? std::min(horizon_, serves_since_) : std::max<Stamp>(known_by_all_, 1);
}

bool Completeness::can_replace(std::vector<NodeIndex> nodes, Stamp limit) const {
  std::erase_if(nodes, [&](NodeIndex node) {
    const Peer& peer = peers_.at(node);
    return peer.said.complete < limit || lacks_own_data(peer);
  });
  return topology_.is_covered(self_, nodes);
}

// A silent owner may have a better copy, unless another has given up this node and still lacks its
// data: that one has first pulled from all that were up (frontier.h, rule 6).
bool Completeness::has_best_copy(Token token) const {
  if (!topology_.owns(self_, token)) return false;
  bool has_silent = false;
  bool is_only_copy = false;
  for (const auto& [node, peer] : peers_) {
    if (!topology_.owns(node, token)) continue;
    const bool has_forgotten = peer.said.horizon > sound_;
    if (!peer.has_spoken) {
      has_silent = true;
    } else if (lacks_own_data(peer)) {
      is_only_copy |= has_forgotten;
    } else if (published_ != 0 || has_forgotten || peer.said.complete > complete_) {
      // A node that was given up while it ran is behind all others.
      return false;
    }
  }
  return is_only_copy || (!has_silent && published_ == 0);
}

SlotSet Completeness::best_slots() const {
  SlotSet best;
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (has_best_copy(first_token_of(slot)) || has_best_copy(last_token_of(slot)))
      best.insert(slot);
  }
  return best;
}

void Completeness::dropped(Stamp limit) {
  dropped_ = std::max(dropped_, limit);
  complete_ = own_horizon_ = known_ = 0;
  donors_.clear();
  inherited_.clear();
  const bool was_given_up = std::exchange(published_, 0) != 0;
  if (was_given_up) serves_since_ = limit;
  joined_ = kAll;
  // A peer may have reported a later horizon in the meantime.
  if (std::min(horizon_, serves_since_) <= limit) sound_ = kAll;
}

std::string Completeness::describe() const {
  std::string text = "complete " + std::to_string(complete_) + " sound " +
                     (sound_ == kAll ? "all" : std::to_string(sound_)) + " latest horizon " +
                     std::to_string(horizon_) + "\n";
  for (const auto& [node, peer] : peers_) {
    if (peer.has_spoken && !trusts(node)) text += std::to_string(node) + " is not trusted\n";
    if (unmet_.contains(node)) text += std::to_string(node) + " was never met\n";
  }
  return text;
}

}  // namespace dyno
