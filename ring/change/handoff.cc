// SPDX-License-Identifier: Apache-2.0
#include "ring/change/handoff.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

Handoff::Handoff(const Topology& topology, NodeIndex self, const Membership& members,
                 HasArrived has_arrived)
    : topology_(topology), self_(self), members_(members), has_arrived_(std::move(has_arrived)) {
  follow();
}

void Handoff::follow() {
  const RingDocument& document = topology_.document();
  const Topology::Node& own = topology_.node(self_);
  if (document.phase != ChangePhase::kSwitch || !own.is_involved) return owing_.clear();
  if (std::exchange(switched_, document.switched) == document.switched) return;
  owing_.clear();
  since_us_ = kNever;
  if (is_planted(PlantedFault::kNoHandoff)) return;
  const Layout former = document.layout();
  for (const NodeIndex node : own.sharers) {
    if (topology_.same_dc(node, self_) && intersect(former[node], own.ranges)) {
      owing_.push_back(node);
    }
  }
}

void Handoff::set_time(Now now) {
  now_us_ = now.mono_us;
  since_us_ = std::min(since_us_, now_us_);
}

void Handoff::decide(View* view) {
  std::erase_if(owing_, [this](NodeIndex node) {
    const Standing& said = members_.reports.of(node).standing;
    return topology_.is_gone(node) ||
           (said.epoch >= switched_ && said.drained != 0 && has_arrived_(node, said.drained));
  });
  for (const NodeIndex node : owing_) {
    const bool is_late = members_.is_down(node) || now_us_ - kPatienceUs > since_us_;
    const bool is_of_rack = topology_.node(node).rack_number == topology_.node(self_).rack_number;
    if (is_late && !is_of_rack) continue;
    view->nodes[node].owes_handoff = view->awaits_handoff = true;
    view->is_handoff_late |= is_late;
  }
}

}  // namespace dyno
