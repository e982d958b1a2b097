// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/completeness.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "ring/core/planted_fault.h"
#include "ring/repair/completeness/coverage.h"

namespace dyno {

Completeness::Completeness(const Topology& topology, NodeIndex self, Stamp born)
    : topology_(topology), self_(self), born_(born) {
  follow();
}

void Completeness::follow() {
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  const auto is_former = [this](const auto& entry) {
    return !topology_.overlap(self_, entry.first);
  };
  std::erase_if(peers_, is_former);
  std::erase_if(donors_, is_former);
  std::erase_if(births_, is_former);
  // Keys have moved, so any earlier horizon may concern any peer.
  reported_ = {{self_, horizon_}};
  awaited_by_all_.clear();
  for (NodeIndex node : sharers) {
    peers_[node];
    const auto awaits = [&](NodeIndex other) { return topology_.overlap(other, node); };
    if (std::ranges::all_of(sharers, awaits)) awaited_by_all_.insert(node);
  }
  // Until its next heartbeat, a new peer would otherwise count as loading.
  for (NodeIndex node : sharers) {
    if (auto said = strangers_.extract(node)) heard(node, std::move(said.mapped()));
  }
}

void Completeness::begin(Stamp complete, Stamp born) {
  complete_ = sound_ = known_ = complete;
  born_ = born;
  has_old_data_ = true;
}

// While others wait for this node, no horizon passes what it has published.
void Completeness::published(Stamp stamp) {
  // No pull tells a stale node of the removals that its peers have forgotten.
  if (stale_until() != 0) return;
  published_ = std::max(published_, stamp);
  if (stamp != 0) has_old_data_ = false;
  known_ = std::max(known_, stamp);
  complete_ = std::max(complete_, stamp);
  const bool is_known = takes_part() && !is_planted(PlantedFault::kTrustsGivenUp);
  sound_ = is_known ? published_ : std::max(sound_, published_);
}

void Completeness::note_unlogged(Stamp clock) {
  // It gets its stamps later, and may be a long script.
  constexpr int64_t kLongestCommandMs = 60'000;
  unlogged_until_ = first_stamp_of(stamp_ms(clock) + kLongestCommandMs);
}

void Completeness::joins(Stamp clock) {
  if (joined_ == kAll) joined_ = std::max(clock, horizon_);
}

void Completeness::raise_horizon(NodeIndex reporter, Stamp horizon) {
  reported_[reporter] = std::max(reported_[reporter], horizon);
  horizon_ = std::max(horizon_, horizon);
  const bool is_given_up = horizon_ > fresh_until() && !takes_part();
  if (is_given_up && !is_planted(PlantedFault::kTrustsGivenUp)) limit_sound(fresh_until());
}

void Completeness::set_horizon(Stamp horizon, Stamp known_by_all) {
  raise_horizon(self_, horizon);
  own_horizon_ = std::max(own_horizon_, horizon);
  known_by_all_ = std::max(known_by_all_, known_by_all);
  std::erase_if(inherited_, [this](const auto& entry) { return entry.second <= own_horizon_; });
}

void Completeness::heard(NodeIndex node, Said said) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return void(strangers_[node] = std::move(said));
  if (said.sources.nodes.empty()) said.sources.nodes.push_back({node, said.horizon});
  heard_horizon(node, said.horizon, said.sources);
  if (!awaited_by_all_.contains(node) || is_planted(PlantedFault::kBelievesGivenUp))
    said.sound_until = kAll;
  Peer& peer = found->second = {true, std::move(said)};
  if (peer.said.serves && trusts(node)) limit_sound(peer.said.sound);
  borrow_from(node);
  // Data that returns before a horizon has passed it is not stale, but has the same gap. It may
  // have been filled from one peer before another has spoken, so complete_ does not tell.
  const auto has_begun_anew = [this](const auto& entry) {
    return entry.second.said.serves && is_born_after(entry.second, known_);
  };
  if (has_old_data_ && std::ranges::all_of(peers_, has_begun_anew)) {
    admit_gap(known_);
  }
}

void Completeness::borrow_from(NodeIndex node) {
  const Said& said = peers_.at(node).said;
  // As in rule 4, old data of a peer that does not serve counts only when it has been pulled.
  if (takes_part() || !trusts(node) || (!said.serves && said.sound != kAll)) return;
  borrowed_ = std::min(borrowed_, said.sound_until);
}

void Completeness::heard_horizon(NodeIndex node, Stamp horizon, const Horizons& sources) {
  if (!peers_.contains(node)) return;
  raise_horizon(node, horizon);
  for (const auto& [source, inherited] : sources.nodes) {
    // The peer's list may be longer.
    raise_horizon(source < topology_.nodes().size() ? source : self_, std::min(inherited, horizon));
  }
}

void Completeness::peer_seen(NodeIndex node) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second = {};
  strangers_.erase(node);
}

void Completeness::filled_from(NodeIndex node, Supply supply) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const Said& said = found->second.said;
  if (is_planted(PlantedFault::kCompleteAtEnd)) supply.complete = said.complete;
  donors_[node] = std::max(donors_[node], std::min(supply.complete, said.complete));
  const auto of_all = best_for_all_keys<std::greater<>>(topology_, self_, donors_);
  complete_ = std::max(complete_, of_all.value_or(0));
  for (const auto& [source, horizon] : said.sources.nodes) {
    // The peer's list may be longer: then the peer answers for the nodes that this one lacks.
    Stamp& inherited = inherited_[source < topology_.nodes().size() ? source : node];
    inherited = std::max(inherited, horizon);
  }
  limit_sound(said.sound);
}

Stamp Completeness::close_holes() {
  has_holes_ = false;
  std::map<NodeIndex, Stamp> left = donors_;
  std::erase_if(left, [this](const auto& donor) {
    const Peer& peer = peers_.at(donor.first);
    return !peer.has_spoken || lacks_own_data(peer);
  });
  return best_for_all_keys<std::greater<>>(topology_, self_, left).value_or(0);
}

std::pair<Stamp, Stamp> Completeness::inheritance() const {
  // See own_end().
  if (has_old_data_ || published_ != 0) return {0, 0};
  const Stamp complete = std::min(complete_, sound_until());
  // After a restart it counts as this node's own, and so concerns all peers (rule 7).
  Stamp horizon = complete;
  for (const auto& [node, peer] : peers_) horizon = std::min(horizon, largest(horizons_for(node)));
  return {complete, horizon};
}

Stamp Completeness::born_of(NodeIndex node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? 0 : found->second.said.born;
}

void Completeness::pulled(NodeIndex node, Supply supply) {
  const auto found = peers_.find(node);
  // Until it serves, the peer may yet find a gap in its data.
  if (found == peers_.end() || !found->second.said.serves) return;
  Stamp& born = births_.try_emplace(node, kAll).first->second;
  born = std::min(born, std::max(supply.born, found->second.said.born));
  born_ = std::min(born_, best_for_all_keys<std::less<>>(topology_, self_, births_).value_or(kAll));
}

// The peer may have restarted at once, with a clock that is behind those of the others.
bool Completeness::is_born_after(const Peer& peer, Stamp end) const {
  const Stamp born = peer.said.born;
  return born > born_ && HybridClock::furthest_ahead(born) > end &&
         !is_planted(PlantedFault::kDropsOnlyCopy);
}

Horizons Completeness::horizons_for(NodeIndex peer) const {
  if (has_holes_) return {{{self_, 0}}};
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

Stamp Completeness::horizon_concerning(NodeIndex peer) const {
  Stamp latest = 0;
  for (const auto& [reporter, horizon] : reported_) {
    if (topology_.overlap(reporter, peer)) latest = std::max(latest, horizon);
  }
  return latest;
}

bool Completeness::trusts(NodeIndex node) const {
  auto found = peers_.find(node);
  if (found == peers_.end() || is_planted(PlantedFault::kTrustsOldData)) return true;
  const auto& [has_spoken, said] = found->second;
  if (!has_spoken) return false;
  const Stamp sound = takes_part() ? said.sound : std::min(said.sound, said.sound_until);
  return sound >= horizon_ || (known_ >= horizon_ && sound >= horizon_concerning(node));
}

bool Completeness::can_fill(NodeIndex node) const {
  auto found = peers_.find(node);
  return found == peers_.end() || found->second.said.complete >= dropped_;
}

Stamp Completeness::stale_until() const {
  if (is_planted(PlantedFault::kTrustsOldData)) return 0;
  return sound_ >= horizon_ ? 0 : horizon_;
}

Stamp Completeness::unlogged_after() const {
  if (published_ == 0) return serves_since_;
  return unlogged_until_ <= known_by_all_ ? kAll : std::max<Stamp>(known_by_all_, 1);
}

Stamp Completeness::reported_horizon() const {
  Stamp latest = own_horizon_;
  for (const auto& [source, horizon] : inherited_) latest = std::max(latest, horizon);
  for (const auto& [node, peer] : peers_) latest = std::max(latest, peer.said.horizon);
  return latest;
}

std::vector<NodeIndex> Completeness::donors(std::vector<NodeIndex> nodes, Stamp limit) const {
  std::erase_if(nodes, [&](NodeIndex node) {
    const Peer& peer = peers_.at(node);
    return peer.said.complete < limit || lacks_own_data(peer);
  });
  return nodes;
}

// A silent owner may have a better copy, unless another has forgotten what this node does not know
// and still lacks its data: that one has first pulled from all that were up (frontier.h).
bool Completeness::has_best_copy(Token token) const {
  if (!topology_.holds(self_, token)) return false;
  bool has_silent = false;
  bool is_only_copy = false;
  for (const auto& [node, peer] : peers_) {
    if (!topology_.votes(node, token)) continue;
    if (!peer.has_spoken) {
      has_silent = true;
    } else if (lacks_own_data(peer)) {
      is_only_copy |= makes_stale(node);
    } else if (published_ != 0 || makes_stale(node) ||
               peer.said.complete > std::max(complete_, known_)) {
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

void Completeness::begin_again(Stamp clock, bool keeps_old_data) {
  if (is_planted(PlantedFault::kKeepsBirth)) return;
  if (keeps_old_data) {
    admit_gap(own_end());
  } else {
    born_ = std::max(born_, clock);
  }
  births_.clear();
}

void Completeness::admit_gap(Stamp from) {
  Stamp born = kAll;
  for (const auto& [node, peer] : peers_) {
    if (is_born_after(peer, from)) born = std::min(born, peer.said.born - 1);
  }
  if (born != kAll && !is_planted(PlantedFault::kKeepsBirth)) born_ = born;
}

void Completeness::dropped(Stamp limit) {
  dropped_ = std::max(dropped_, limit);
  complete_ = own_horizon_ = known_ = 0;
  has_old_data_ = false;
  donors_.clear();
  inherited_.clear();
  if (published_ != 0) serves_since_ = std::min(limit, unlogged_after());
  published_ = 0;
  joined_ = borrowed_ = kAll;
  for (const NodeIndex node : awaited_by_all_) borrow_from(node);
  // A peer may have reported a later horizon in the meantime.
  if (std::min(horizon_, serves_since_) <= limit) sound_ = kAll;
}

std::string Completeness::describe() const {
  std::string text = "complete " + std::to_string(complete_) + " sound " +
                     (sound_ == kAll ? "all" : std::to_string(sound_)) + " latest horizon " +
                     std::to_string(horizon_) + " born " + std::to_string(born_) + "\n";
  for (const auto& [node, peer] : peers_) {
    if (peer.has_spoken && !trusts(node)) text += std::to_string(node) + " is not trusted\n";
  }
  return text;
}

}  // namespace dyno
