// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/bootstrap.h"

#include <algorithm>

#include "ring/core/planted_fault.h"

namespace dyno {

Bootstrap::Bootstrap(const Topology& topology, NodeIndex self)
    : topology_(topology),
      self_(self),
      may_pull_(topology.racks().size() <= 3 || is_planted(PlantedFault::kPullsAtOnce)) {
  const Topology::Node& own = topology.node(self);
  for (NodeIndex node : own.sharers) {
    peers_[node].near = topology.node(node).dc_index == own.dc_index;
  }
  if (!peers_.empty()) return;
  if (own.ranges.empty()) {
    for (const Topology::Rack& rack : topology.racks()) {
      unheard_.insert(rack.nodes.begin(), rack.nodes.end());
    }
    return;
  }
  for (NodeIndex node : topology.rack(own.rack_number).nodes) {
    if (node != self) unheard_.insert(node);
  }
}

void Bootstrap::follow(Now now, const Topology& before) {
  const Topology::Node& own = topology_.node(self_);
  std::erase_if(peers_, [this](const auto& each) { return !topology_.overlap(self_, each.first); });
  std::erase_if(unheard_, [this](NodeIndex node) { return topology_.is_gone(node); });
  const bool has_missed = !without(own.complete, before.node(self_).held).empty();
  if (has_missed) {
    filled_ = alone_ = began_complete_ = false;
    is_short_ = true;
    started_us_ = now.mono_us;
    peers_.clear();
  }
  for (const NodeIndex node : own.sharers) {
    const auto [at, is_new] = peers_.try_emplace(node);
    Peer& peer = at->second;
    peer.near = topology_.same_dc(node, self_);
    if (is_new) peer.settled = filled_;
    if (is_new || filled_) continue;
    if (!without(topology_.shared_ranges(self_, node), before.shared_ranges(self_, node)).empty()) {
      peer.pulled = false;
      peer.given = Share::kNone;
    }
  }
}

void Bootstrap::greeted(NodeIndex node, bool has_data) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second.has_data = has_data;
}

void Bootstrap::heard(NodeIndex node, Report report) {
  const bool is_spare = topology_.node(self_).ranges.empty();
  if (report.state != NodeState::kDown) unheard_.erase(node);
  if (report.state > NodeState::kLoading && !is_spare) unheard_.clear();
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.there = report.state != NodeState::kDown;
  peer.is_forgotten = report.is_forgotten;
  peer.can_fill = report.can_fill;
  peer.is_excused = has_holes_ && report.is_stale;
  peer.donor &= !peer.is_excused;
  if (!peer.there) return;
  peer.unreachable = false;
  peer.silent_us = -1;
  peer.is_loading = report.state == NodeState::kLoading;
  peer.is_trusted = report.is_trusted;
  if (peer.is_loading && peer.is_owing()) {
    peer.donor = false;
    peer.has_restarted = true;
  }
  cast(peer, report.is_complete);
  peer.settled = true;
  peer.has_restarted &= peer.is_loading;
}

void Bootstrap::cast(Peer& peer, bool is_complete) {
  // A peer that began empty, and was filling its memory, is no donor: it has only what others had.
  const bool is_new = peer.is_undecided();
  const bool is_wanted = is_new && (!filled_ || alone_);
  is_short_ |= is_wanted && is_complete && !began_complete_;
  const bool makes_up = is_short_ && is_complete && peer.given != Share::kComplete;
  peer.owed = makes_up ? Share::kComplete : Share::kPartial;
  peer.is_fellow |= is_new && peer.has_data && !began_empty_ && awaits_fellows_;
  if (peer.can_give()) {
    peer.donor |= is_wanted || makes_up || has_dropped_ || awaits_all_;
    peer.expected = false;
  } else {
    const bool is_needed = began_empty_ && is_new;
    peer.expected = peer.has_data ? is_needed || makes_up : is_needed && peer.is_distrusted();
  }
  if (!peer.expected) peer.expected_us = -1;
}

void Bootstrap::unreachable(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.there = false;
  found->second.unreachable = true;
}

// Complete nodes do not wait so: in a circle of links that work one way, none would serve.
void Bootstrap::called(Now now, NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end() || (began_complete_ && !is_short_)) return;
  if (is_planted(PlantedFault::kIgnoresCallers)) return;
  found->second.calls_until_us = now.mono_us + kGraceUs;
}

void Bootstrap::pulled(NodeIndex node, Supply supply) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.pulled = true;
  if (is_planted(PlantedFault::kAnyPullFills)) peer.given = Share::kComplete;
  if (!peer.donor || !supply.serves) return;
  peer.given = std::max(peer.given, supply.complete != 0 ? Share::kComplete : Share::kPartial);
}

void Bootstrap::begin_anew(Now now) {
  filled_ = alone_ = false;
  note_dropped();
  anew_us_ = now.mono_us;
  for (auto& [node, peer] : peers_) {
    peer.pulled = peer.donor = peer.is_fellow = false;
    peer.given = Share::kNone;
  }
}

void Bootstrap::resume() {
  begin_with_data(true);
  has_dropped_ = is_short_ = false;
  for (auto& [node, peer] : peers_) peer.settled = false;
}

void Bootstrap::keep_out(Now now) {
  const bool has_donor = std::any_of(peers_.begin(), peers_.end(), [](const auto& entry) {
    return entry.second.given != Share::kNone || (entry.second.donor && entry.second.there);
  });
  if (filled_ || has_donor) return;
  postpone(now);
  for (auto& [node, peer] : peers_) peer.settled = false;
}

void Bootstrap::note_mute(Now now, NodeIndex node) {
  if (!awaits_readers() || !peers_.contains(node)) return;
  std::vector<NodeIndex> fellows;
  for (const auto& [each, peer] : peers_) {
    if (peer.is_fellow && peer.there) fellows.push_back(each);
  }
  if (topology_.is_covered(self_, fellows)) return;
  mute_since_us_ = std::min(mute_since_us_, now.mono_us);
  if (now.mono_us - mute_since_us_ < kReadingUs) keep_out(now);
}

bool Bootstrap::is_covered(Share least) const {
  std::vector<NodeIndex> donors;
  for (const auto& [node, peer] : peers_) {
    if (peer.given >= least) donors.push_back(node);
  }
  if (is_planted(PlantedFault::kPartCovers)) return !donors.empty();
  return topology_.is_covered(self_, donors);
}

bool Bootstrap::expects_donor(Now now) const {
  const bool expects = std::ranges::any_of(peers_, [now](const auto& entry) {
    const Peer& peer = entry.second;
    return peer.expected && peer.there &&
           (peer.is_distrusted() || now.mono_us - peer.expected_us < kLongPatienceUs);
  });
  return expects && !is_covered(Share::kPartial);
}

bool Bootstrap::lacks(Now now) const {
  const bool has_some = is_covered(Share::kPartial);
  if (has_some && is_planted(PlantedFault::kOneDonor)) return false;
  const int64_t patience_us = has_some ? kPatienceUs : kLongPatienceUs;
  std::vector<NodeIndex> near;
  bool awaits_far = false;
  for (const auto& [node, peer] : peers_) {
    const bool may_come =
        peer.there || (!peer.unreachable && now.mono_us - peer.silent_us < patience_us);
    const bool calls = !peer.there && now.mono_us < peer.calls_until_us;
    const bool is_awaited =
        (is_to_pull(peer) && may_come) || (calls && (peer.is_owing() || peer.is_undecided()));
    if (is_awaited && peer.near) return true;
    awaits_far |= is_awaited;
    if (peer.near && peer.given == Share::kComplete) near.push_back(node);
  }
  return awaits_far && (has_dropped_ || !topology_.is_covered(self_, near));
}

void Bootstrap::handle_timeout(Now now) {
  if (is_planted(PlantedFault::kServesEmpty)) filled_ = true;
  if (started_us_ < 0) started_us_ = now.mono_us;
  for (auto& [node, peer] : peers_) {
    if (!peer.there && peer.silent_us < 0) peer.silent_us = now.mono_us;
    if (peer.expected && peer.expected_us < 0) peer.expected_us = now.mono_us;
  }
  const bool all_settled =
      std::ranges::all_of(peers_, [](const auto& entry) { return entry.second.settled; });
  const bool is_grace_over = now.mono_us - started_us_ >= kGraceUs;
  if (now.mono_us - started_us_ >= kFellowsUs) awaits_fellows_ = false;
  may_pull_ |= all_settled || is_grace_over;
  if (filled_ && !alone_) return;
  if (lacks(now) || expects_donor(now)) {
    filled_ = false;
    return;
  }
  if (filled_) return;
  if ((!all_settled || !unheard_.empty()) && !is_grace_over) return;
  if (has_dropped_ && !may_begin_again(now)) return;
  if (awaits_all_ && !has_pulled_all()) return;
  filled_ = true;
  has_dropped_ = awaits_all_ = awaits_fellows_ = has_holes_ = false;
  // A donor that fell silent before it could be pulled from may come back, or one may yet serve.
  bool was_missed = std::any_of(peers_.begin(), peers_.end(), [](const auto& entry) {
    return entry.second.is_owing() || entry.second.expected || entry.second.has_restarted;
  });
  alone_ = !is_covered(Share::kComplete) && (!all_settled || was_missed || is_short_);
  is_short_ &= alone_;
}

bool Bootstrap::has_pulled_all() const {
  const bool has_near = std::ranges::any_of(
      peers_, [](const auto& entry) { return entry.second.near && !entry.second.is_excused; });
  const bool has_donor =
      std::ranges::any_of(peers_, [](const auto& entry) { return entry.second.donor; });
  return (has_donor || has_most()) && std::ranges::all_of(peers_, [&](const auto& entry) {
           const Peer& peer = entry.second;
           return peer.pulled || (has_near && !peer.near) || peer.is_excused;
         });
}

bool Bootstrap::is_stranded() const {
  return has_dropped_ && std::ranges::none_of(peers_, [](const auto& entry) {
           const Peer& peer = entry.second;
           return peer.may_return() || (peer.there && !peer.is_loading);
         });
}

bool Bootstrap::may_begin_again(Now now) const {
  const int64_t waited_us = now.mono_us - std::max(anew_us_, started_us_);
  const bool misses_peer =
      std::ranges::any_of(peers_, [](const auto& entry) { return entry.second.may_return(); }) &&
      !is_planted(PlantedFault::kEqualsFill);
  bool is_last = !misses_peer;
  std::vector<NodeIndex> donors;
  for (const auto& [node, peer] : peers_) {
    is_last &= !peer.there;
    const bool has_given = misses_peer ? peer.given == Share::kComplete : peer.pulled;
    if (has_given && (peer.can_fill || waited_us > kPatienceUs)) donors.push_back(node);
  }
  return is_last || topology_.is_covered(self_, donors) ||
         (!donors.empty() && waited_us > kLongPatienceUs);
}

int64_t Bootstrap::next_timeout() const {
  if (filled_) return kNever;
  return started_us_ < 0 ? 0 : started_us_ + kGraceUs;
}

// The node does not serve before it has pulled from that donor anyway.
bool Bootstrap::defers(NodeIndex node) const {
  const auto found = peers_.find(node);
  if (filled_ || found == peers_.end() || found->second.near) return false;
  return std::ranges::any_of(peers_, [](const auto& entry) {
    const Peer& peer = entry.second;
    return peer.near && peer.there && peer.is_owing();
  });
}

std::vector<NodeIndex> Bootstrap::wanted() const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    if (is_to_pull(peer) && peer.there) nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeIndex> Bootstrap::awaited() const {
  std::vector<NodeIndex> nodes;
  for (const auto& [node, peer] : peers_) {
    const bool is_missed = peer.may_return() && (has_dropped_ || awaits_all_ || !peer.settled);
    if (is_to_pull(peer) || peer.expected || is_missed) nodes.push_back(node);
  }
  return nodes;
}

std::string Bootstrap::describe() const {
  std::string text = filled_ ? (alone_ ? "filled alone" : "filled") : "filling";
  for (const auto& [node, peer] : peers_) {
    if (peer.donor || is_to_pull(peer))
      text += " " + std::to_string(node) + (is_to_pull(peer) ? " to pull" : " pulled");
    if (peer.expected && !filled_) text += " " + std::to_string(node) + " expected";
    if (has_dropped_ && peer.may_return()) text += " " + std::to_string(node) + " absent";
  }
  return text + "\n";
}

}  // namespace dyno
