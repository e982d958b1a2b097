// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/cluster_map.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "ring/lane.h"

namespace dyno {
namespace {

std::string id_of(std::string_view cluster, const Topology& topology, NodeIndex index) {
  const Topology::Node& node = topology.node(index);
  const std::vector<Token>& tokens = topology.member(index).founded_with;
  std::string place = std::string(cluster) + '\n' + node.dc + '\n' + node.rack;
  for (Token token : tokens) place += '\n' + std::to_string(token);
  if (tokens.empty()) place += "\nmember " + std::to_string(index);
  const XXH128_hash_t hash = XXH3_128bits(place.data(), place.size());
  char digits[41];
  (void)std::snprintf(
      digits, sizeof digits, "%016llx%016llx%08x", static_cast<unsigned long long>(hash.high64),
      static_cast<unsigned long long>(hash.low64), XXH32(place.data(), place.size(), 0));
  return digits;
}

void choose_masters(const Topology& topology, ClusterMap* map) {
  for (size_t place = 0; place < map->nodes.size(); ++place) {
    if (map->has_slots(place)) continue;
    ClusterMap::Node& node = map->nodes[place];
    std::vector<size_t> shared(map->nodes.size());
    for (const ClusterMap::Range& range : map->ranges) {
      if (!topology.overlap(node.index, map->nodes[range.node].index)) continue;
      for (uint32_t slot = range.first; slot <= range.last; ++slot) {
        if (topology.owns(node.index, first_token_of(static_cast<SlotIndex>(slot))))
          ++shared[range.node];
      }
    }
    const auto most = std::ranges::max_element(shared);
    if (*most != 0) node.master = static_cast<size_t>(most - shared.begin());
  }
}

}  // namespace

std::vector<ClusterMap::Node> ClusterMap::nodes_of(const Topology& topology,
                                                   const Identity& identity, const View& view) {
  std::vector<Node> found;
  const uint16_t dc = topology.serving_dc(identity.self);
  for (NodeIndex index = 0; index < topology.nodes().size(); ++index) {
    const Topology::Node& node = topology.node(index);
    if (index != identity.self && (node.dc_index != dc || !topology.is_listed(index))) continue;
    const NodeAddresses& known = (*view.addresses)[index];
    Node shown{id_of(identity.cluster, topology, index),
               known.clients,
               known.dialed.front().port,
               index == identity.self,
               false,
               index};
    if (shown.clients.host.empty()) shown.clients.host = known.dialed.front().host;
    shown.is_up = view.nodes[index].may_write() && shown.clients.has_port();
    found.push_back(std::move(shown));
  }
  return found;
}

ClusterMap ClusterMap::of_ring(const Topology& topology, const Identity& identity, const View& view,
                               const LevelRule& of_writes) {
  ClusterMap map;
  map.nodes = nodes_of(topology, identity, view);
  const uint16_t dc = topology.serving_dc(identity.self);
  std::vector<size_t> places(topology.nodes().size(), kNobody);
  for (size_t place = 0; place < map.nodes.size(); ++place) places[map.nodes[place].index] = place;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<SlotIndex>(i);
    const Token token = first_token_of(slot);
    RackSet healthy;
    for (RackNumber rack : topology.dcs()[dc].racks) {
      if (map.nodes[places[topology.owner(rack, token)]].is_up) healthy.insert(rack);
    }
    const RackNumber rack = topology.preferred_rack(dc, slot, healthy);
    if (rack == 0) continue;
    NodeIndex runner = of_writes.has_leader() ? view.leaders->of(dc, token) : kNoNode;
    if (runner != kNoNode && !map.nodes[places[runner]].is_up) runner = kNoNode;
    if (runner == kNoNode && of_writes.has_one_runner())
      runner = view.primary_of(topology, dc, token);
    const size_t node = places[runner == kNoNode ? topology.owner(rack, token) : runner];
    const bool goes_on =
        !map.ranges.empty() && map.ranges.back().node == node && map.ranges.back().last + 1 == slot;
    if (goes_on) {
      map.ranges.back().last = slot;
    } else {
      map.ranges.push_back({slot, slot, node});
    }
  }
  choose_masters(topology, &map);
  return map;
}

ClusterMap ClusterMap::of_one(std::string id, ClientAddress clients) {
  ClusterMap map;
  map.nodes.push_back({std::move(id), std::move(clients), 0, true, true});
  map.ranges.push_back({0, kSlotCount - 1, 0});
  return map;
}

size_t ClusterMap::self() const {
  auto own =
      std::find_if(nodes.begin(), nodes.end(), [](const Node& node) { return node.is_self; });
  return static_cast<size_t>(own - nodes.begin());
}

const ClusterMap::Node* ClusterMap::node_of(SlotIndex slot) const {
  const auto range = std::ranges::lower_bound(ranges, slot, {}, &Range::last);
  return range == ranges.end() || range->first > slot ? nullptr : &nodes[range->node];
}

bool ClusterMap::has_slots(size_t place) const {
  return std::ranges::count(ranges, place, &Range::node) != 0;
}

size_t ClusterMap::served() const {
  size_t count = 0;
  for (const Range& range : ranges) count += size_t{range.last} - range.first + 1;
  return count;
}

std::vector<size_t> ClusterMap::replicas_of(size_t master) const {
  std::vector<size_t> places;
  for (size_t place = 0; place < nodes.size(); ++place) {
    if (nodes[place].master == master) places.push_back(place);
  }
  return places;
}

Keyspace::SlotBits ClusterMap::all_but(size_t master) const {
  Keyspace::SlotBits others;
  others.set();
  for (const Range& range : ranges) {
    if (range.node != master) continue;
    for (size_t slot = range.first; slot <= range.last; ++slot) others.reset(slot);
  }
  return others;
}

Keyspace::SlotBits ClusterMap::hidden() const {
  const size_t master = nodes[self()].master;
  return all_but(master == kNobody ? self() : master);
}

RangeSet ClusterMap::shard() const {
  const size_t master = nodes[self()].master;
  RangeSet tokens;
  for (const Range& range : ranges) {
    if (range.node != (master == kNobody ? self() : master)) continue;
    tokens.push_back({first_token_of(range.first), last_token_of(range.last)});
  }
  return tokens;
}

}  // namespace dyno
