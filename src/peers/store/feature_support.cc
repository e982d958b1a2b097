// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/feature_support.h"

#include "engine/types/data_type.h"

namespace dyno {

FeatureSupport::FeatureSupport(const GatedFeature& feature, NodeIndex self)
    : feature_(feature), releases_(kNodesMax) {
  releases_[self].store(Release::kWith);
}

void FeatureSupport::greeted(NodeIndex node, uint64_t features) {
  releases_[node].store((features & feature_.knows) != 0 ? Release::kWith : Release::kWithout);
  if ((features & feature_.has) != 0) peer_has_.store(true);
}

FeatureSupport::Release FeatureSupport::release_of(const Topology& topology, NodeIndex node) const {
  const bool is_settled = feature_.is_known_beyond_epoch_0 && topology.epoch() != 0;
  return is_settled || topology.is_gone(node) ? Release::kWith : releases_[node].load();
}

bool FeatureSupport::is_everywhere(const Topology& topology) const {
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const Release release = release_of(topology, node);
    if (release == Release::kWith) continue;
    if (release == Release::kWithout || !peer_has_.load()) return false;
  }
  return true;
}

std::string FeatureSupport::refusal(const Topology& topology, const View& view,
                                    bool has_had) const {
  const bool is_in_use = has_had || peer_has_.load();
  for (NodeIndex node = 0; node < topology.nodes().size(); ++node) {
    const Release release = release_of(topology, node);
    if (release == Release::kWith || (release == Release::kUnknown && is_in_use)) continue;
    if (!view.nodes[node].is_awaited) continue;
    const std::string address = topology.node(node).address.text();
    const std::string things(feature_.things);
    if (release == Release::kWithout) {
      return "ERR " + things +
             " need a release that knows them on all nodes of the ring: upgrade " + address;
    }
    return "TRYAGAIN the ring's first " + std::string(feature_.thing) +
           " needs all nodes to know " + things + ", and " + address + " has not been reached yet";
  }
  return {};
}

TypeSupport::TypeSupport(NodeIndex self) {
  for (const DataType* each : all_types()) {
    if (has_parts(each->type)) by_type_.try_emplace(each->type, feature_of(each->type), self);
  }
}

GatedFeature TypeSupport::feature_of(Type type) {
  if (!is_added(type)) return kStreamsFeature;
  static_assert(kKnowsFirstAddedType << (kTypeEnd - kFirstAddedType) == kHasFirstAddedType);
  const int shift = static_cast<int>(type) - kFirstAddedType;
  return {Feature{kKnowsFirstAddedType << shift}, Feature{kHasFirstAddedType << shift}, false,
          data_type(type).title, "such key"};
}

void TypeSupport::greeted(NodeIndex node, uint64_t features) {
  for (auto& [type, support] : by_type_) support.greeted(node, features);
}

}  // namespace dyno
