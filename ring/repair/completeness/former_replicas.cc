// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/former_replicas.h"

#include <algorithm>
#include <sstream>

namespace dyno {

bool FormerReplicas::read(const std::string& text) {
  std::istringstream words(text);
  for (std::string name; words >> name;) {
    Moment& parted = parted_[name];
    if (!(words >> parted.known >> parted.clock)) return false;
  }
  return true;
}

std::string FormerReplicas::text() const {
  std::string text;
  for (const auto& [name, parted] : parted_) {
    text += name + " " + std::to_string(parted.known) + " " + std::to_string(parted.clock) + "\n";
  }
  return text;
}

Stamp FormerReplicas::alone_since(const Topology& topology, NodeIndex self) const {
  Stamp since = 0;
  for (const auto& [name, parted] : parted_) {
    if (parted.clock == 0) return 0;
    since = std::max(since, parted.clock);
  }
  const auto is_back = [&](NodeIndex node) { return parted_.contains(topology.member(node).name); };
  return std::ranges::any_of(topology.node(self).sharers, is_back) ? since : 0;
}

void FormerReplicas::start_alone(Moment now, const GapList& gaps) {
  // Whom they were towards is not known with another list.
  for (const Gap& gap : gaps.gaps) {
    if (gap.until != 0) now.known = std::min(now.known, gap.from);
  }
  now.clock = std::max<Stamp>(now.clock, 1);
  for (auto& [name, parted] : parted_) {
    if (parted.clock == 0) parted = now;
  }
}

void FormerReplicas::start(const Topology& topology, NodeIndex self, Moment now, GapList* gaps) {
  std::map<std::string, Moment> before = parted_;
  start_alone(now, *gaps);
  for (const NodeIndex node : topology.node(self).sharers) {
    const std::string name = topology.member(node).name;
    const auto [known, clock] = before[name];
    if (clock != 0 && known < now.known) gaps->gaps.push_back({node, known, Gap::kEndless});
    parted_[name] = {};
  }
}

}  // namespace dyno
