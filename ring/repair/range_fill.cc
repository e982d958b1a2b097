// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/range_fill.h"

#include <algorithm>

namespace dyno {
namespace {

uint64_t slots_touched(const RangeSet& ranges) {
  return (token_count(ranges) + kTokensPerSlot - 1) / kTokensPerSlot;
}

}  // namespace

RangeFill::RangeFill(const Topology& topology, NodeIndex self, const Membership& members,
                     AntiEntropy& anti_entropy)
    : topology_(topology), self_(self), members_(members), anti_entropy_(anti_entropy) {
  follow();
}

void RangeFill::follow() {
  const RingDocument& document = topology_.document();
  if (document.phase != ChangePhase::kCopy || document.is_aborting) return sources_.clear();
  if (change_ != document.began) begin_anew();
  std::erase_if(sources_, [this](const auto& each) { return topology_.is_gone(each.first); });
}

void RangeFill::begin_anew() {
  const Topology::Node& own = topology_.node(self_);
  const RangeSet gained = without(own.held, own.complete);
  change_ = topology_.document().began;
  since_epoch_ = topology_.epoch();
  slots_ = slots_touched(gained);
  counts_before_ = anti_entropy_.counts();
  sources_.clear();
  for (const NodeIndex node : own.sharers) {
    const Topology::Node& other = topology_.node(node);
    const uint64_t slots = slots_touched(intersected(gained, other.complete));
    if (slots == 0 || topology_.is_gone(node)) continue;
    const int distance = other.rack_number == own.rack_number ? 0
                         : other.dc_index == own.dc_index     ? 1
                                                              : 2;
    sources_[node] = {distance, slots};
  }
}

void RangeFill::look() {
  for (auto& [node, source] : sources_) {
    const Standing& standing = members_.reports.of(node).standing;
    source.streams |= standing.epoch >= since_epoch_ && standing.drained != 0;
    const bool serves = members_.detector.state_of(node) > NodeState::kLoading;
    if (source.streams && serves && !source.is_pulled) anti_entropy_.demand_since(node, 0);
  }
}

void RangeFill::pulled(const AntiEntropy::Pulled& pulled) {
  const auto found = sources_.find(pulled.node);
  if (found != sources_.end() && found->second.streams) {
    found->second.is_pulled |= pulled.supply.serves;
  }
}

bool RangeFill::defers(NodeIndex node) const {
  const auto found = sources_.find(node);
  if (found == sources_.end() || found->second.is_pulled) return false;
  if (!found->second.streams) return true;
  return std::ranges::any_of(sources_, [&](const auto& each) {
    const auto& [other, source] = each;
    return source.distance < found->second.distance && !source.is_pulled &&
           members_.detector.state_of(other) > NodeState::kLoading;
  });
}

bool RangeFill::is_done() const {
  return std::ranges::all_of(sources_, [](const auto& each) { return each.second.is_pulled; });
}

// Once the nearest holders have given their slots, little is left to do.
CopyCounts RangeFill::counts() const {
  if (sources_.empty()) return {};
  const std::vector<AntiEntropy::Demand> demands = anti_entropy_.demands();
  uint64_t given = 0;
  for (const auto& [node, source] : sources_) {
    const auto demand = std::ranges::find(demands, node, &AntiEntropy::Demand::node);
    uint64_t left = source.is_pulled ? 0 : source.slots;
    if (demand != demands.end() && demand->can_run) left = std::min(left, demand->slots_left);
    given += source.slots - left;
  }
  const AntiEntropyCounts& now = anti_entropy_.counts();
  return {slots_, slots_ - std::min(slots_, given), now.keys_pulled - counts_before_.keys_pulled,
          now.bytes_pulled - counts_before_.bytes_pulled};
}

}  // namespace dyno
