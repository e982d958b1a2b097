// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/ring_version.h"

#include <algorithm>
#include <utility>

namespace dyno {

RingVersion::RingVersion(NodeIndex self, uint16_t own, OfData of_data)
    : own_(own), of_data_(std::move(of_data)), versions_(kNodesMax) {
  versions_[self].store(own);
}

void RingVersion::greeted(NodeIndex node, const PeerTraits& traits) {
  versions_[node].store(traits.version);
  uint16_t told = told_.load();
  while (told < traits.ring_version && !told_.compare_exchange_weak(told, traits.ring_version)) {
  }
}

uint16_t RingVersion::assumed() const {
  return std::max(told_.load(), of_data_());
}

uint16_t RingVersion::to_tell(const Topology& topology) const {
  uint16_t least = own_;
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    if (topology.is_gone(node)) continue;
    const uint16_t version = versions_[node].load();
    least = std::min(least, version == kNotMet ? told_.load() : version);
  }
  return std::max(least, of_data_());
}

std::string RingVersion::refusal(uint16_t needed, std::string_view things, const Topology& topology,
                                 const View& view) const {
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const uint16_t version = versions_[node].load();
    if (version >= needed || topology.is_gone(node) || !view.nodes[node].is_awaited) continue;
    if (version == kNotMet && assumed() >= needed) continue;
    const std::string need =
        std::string(things) + " need a release that knows them on all nodes of the ring";
    const std::string address = topology.node(node).address.text();
    return version == kNotMet
               ? "TRYAGAIN " + need + ", and " + address + " has not been reached yet"
               : "ERR " + need + ": upgrade " + address;
  }
  return {};
}

}  // namespace dyno
