// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/absence.h"

#include <algorithm>
#include <set>

namespace dyno {
namespace {

// Nodes report ascending lists. If a peer's list is not ascending, this node only waits longer.
bool is_among_sorted(const std::vector<uint16_t>& nodes, NodeIndex node) {
  return std::binary_search(nodes.begin(), nodes.end(), node);
}

}  // namespace

Absence::Absence(const Topology& topology, NodeIndex self, const AbsenceOptions& options)
    : topology_(topology), self_(self), options_(options), peers_(topology.nodes().size()) {
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    peers_[node].succeeded = topology.member(node).succeeded;
  }
}

void Absence::follow(Now now) {
  const size_t known = peers_.size();
  peers_.resize(topology_.nodes().size());
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    const uint32_t succeeded = topology_.member(node).succeeded;
    if (node < known && peers_[node].succeeded == succeeded) continue;
    peers_[node] = {.heard_us = now.mono_us, .said = {}, .succeeded = succeeded};
  }
}

// Silence while this node itself was stopped says nothing about the others.
void Absence::look(Now now, const std::vector<bool>& is_there, bool is_crowded) {
  constexpr int64_t kLateUs = 1000 * kMicrosPerMs;
  const int64_t pause_us = looked_us_ < 0 ? now.mono_us : now.mono_us - looked_us_;
  looked_us_ = now.mono_us;
  if (pause_us > kLateUs) {
    for (Peer& peer : peers_) peer.heard_us = std::min(peer.heard_us + pause_us, now.mono_us);
  }
  look_for(now, is_there, is_crowded);
  const bool has_majority = this->has_majority(is_there);
  for (Peer& peer : peers_) peer.is_given_up = false;
  for (uint16_t node : missing_.nodes) {
    if (!has_majority && !is_among_sorted(missing_.ordered, node)) continue;
    const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
    peers_[node].is_given_up = std::all_of(sharers.begin(), sharers.end(), [&](NodeIndex other) {
      return !is_there[other] || is_among_sorted(peers_[other].said.nodes, node);
    });
    peers_[node].was_given_up |= peers_[node].is_given_up;
  }
}

void Absence::look_for(Now now, const std::vector<bool>& is_there, bool is_crowded) {
  missing_ = {};
  std::set<uint16_t> ordered_by_others;
  for (NodeIndex other = 0; other < peers_.size(); ++other) {
    const std::vector<uint16_t>& ordered = peers_[other].said.ordered;
    if (is_there[other]) ordered_by_others.insert(ordered.begin(), ordered.end());
  }
  for (NodeIndex node = 0; node < peers_.size(); ++node) {
    Peer& peer = peers_[node];
    if (node == self_ || is_there[node] || topology_.is_gone(node)) {
      peer.is_ordered = false;
      continue;
    }
    bool is_ordered = peer.is_ordered || ordered_by_others.contains(node);
    is_ordered &= now.mono_us - peer.heard_us >= options_.ordered_us;
    if (is_ordered) missing_.ordered.push_back(node);
    if (is_ordered || is_missed(now, node, is_there, is_crowded)) missing_.nodes.push_back(node);
  }
}

bool Absence::is_missed(Now now, NodeIndex node, const std::vector<bool>& is_there,
                        bool is_crowded) const {
  const int64_t silent_us = now.mono_us - peers_[node].heard_us;
  const int64_t least_us = std::min(options_.window_us, options_.crowded_us);
  if (options_.window_us == kNever || silent_us < least_us) return false;
  bool has_neighbour = topology_.same_dc(node, self_);
  bool is_missed_by_others = false;
  for (NodeIndex other = 0; other < peers_.size(); ++other) {
    if (!is_there[other]) continue;
    has_neighbour |= topology_.same_dc(other, node);
    is_missed_by_others |= is_among_sorted(peers_[other].said.nodes, node);
  }
  if (is_crowded || is_missed_by_others) return true;
  return silent_us >= options_.window_us && has_neighbour;
}

bool Absence::is_forgotten(NodeIndex node) const {
  return is_removed(node) || (is_given_up(node) && is_among_sorted(missing_.ordered, node));
}

bool Absence::awaits_majority() const {
  std::vector<bool> is_awaited;
  for (NodeIndex node = 0; node < peers_.size(); ++node) is_awaited.push_back(!is_given_up(node));
  return has_majority(is_awaited);
}

bool Absence::may_go_on_apart(NodeIndex node) const {
  if (!is_given_up(node)) return false;
  std::set<RackNumber> racks;
  for (const NodeIndex other : topology_.node(self_).sharers) {
    if (is_given_up(other) && topology_.same_dc(other, node))
      racks.insert(topology_.node(other).rack_number);
  }
  return racks.size() >= topology_.dcs()[topology_.node(node).dc_index].quorum();
}

bool Absence::has_majority(const std::vector<bool>& is_there) const {
  const std::vector<NodeIndex>& sharers = topology_.node(self_).sharers;
  const auto whole = std::count_if(
      topology_.racks().begin(), topology_.racks().end(), [&](const Topology::Rack& rack) {
        return std::all_of(sharers.begin(), sharers.end(), [&](NodeIndex node) {
          return topology_.node(node).rack_number != rack.number || is_there[node];
        });
      });
  return static_cast<size_t>(whole) * 2 > topology_.racks().size();
}

}  // namespace dyno
