// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/log/groups.h"

#include <map>
#include <set>

namespace dyno {
namespace {

Layout owned_ranges(const Topology& topology) {
  Layout layout;
  for (const Topology::Node& node : topology.nodes()) layout.push_back(node.ranges);
  return layout;
}

// Part of the protocol, and of the disk format.
GroupId id_of(const Group& group) {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  GroupId id = 0;
  const auto add = [&id](uint64_t word) {
    id = (id + word + 1) * kOdd;
    id ^= id >> 29;
  };
  for (const NodeIndex node : group.members) add(node);
  for (const TokenRange& range : group.ranges) add(uint64_t{range.first} << 32 | range.last);
  return id;
}

}  // namespace

size_t Group::quorum(const Topology& topology) const {
  const auto stays = [&](NodeIndex node) { return !topology.is_gone(node); };
  const auto left = static_cast<size_t>(std::ranges::count_if(members, stays));
  return std::clamp<size_t>(left, 1, members.size() / 2 + 1);
}

Groups::Groups(const Topology& topology) : Groups(topology, owned_ranges(topology)) {}

Groups::Groups(const Topology& topology, const Layout& layout) : by_dc_(topology.dcs().size()) {
  for (size_t dc = 0; dc < by_dc_.size(); ++dc) add_dc(topology, layout, static_cast<uint16_t>(dc));
  for (Group& group : groups_) group.id = id_of(group);
}

void Groups::add_dc(const Topology& topology, const Layout& layout, uint16_t dc) {
  // By rack, the owners of its ranges by their last tokens.
  std::map<RackNumber, std::map<Token, NodeIndex>> racks;
  std::set<Token> ends;
  for (size_t node = 0; node < layout.size(); ++node) {
    const Topology::Node& place = topology.nodes()[node];
    if (place.dc_index != dc) continue;
    for (const TokenRange& range : layout[node]) {
      racks[place.rack_number][range.last] = static_cast<NodeIndex>(node);
      ends.insert(range.last);
    }
  }
  std::map<std::vector<NodeIndex>, size_t> known;
  Token first = 0;
  for (const Token last : ends) {
    std::vector<NodeIndex> members;
    members.reserve(racks.size());
    for (const auto& [rack, owners] : racks) members.push_back(owners.lower_bound(last)->second);
    std::ranges::sort(members);
    const auto [found, is_new] = known.try_emplace(members, groups_.size());
    if (is_new) groups_.push_back({.dc = dc, .members = members});
    RangeSet& ranges = groups_[found->second].ranges;
    if (ranges.empty() || ranges.back().last + 1 != first) ranges.push_back({first, last});
    ranges.back().last = last;
    by_dc_[dc].push_back({last, found->second});
    first = last + 1;
  }
}

size_t Groups::find(GroupId id) const {
  const auto found = std::ranges::find(groups_, id, &Group::id);
  return found == groups_.end() ? kNone : static_cast<size_t>(found - groups_.begin());
}

}  // namespace dyno
