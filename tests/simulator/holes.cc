// SPDX-License-Identifier: Apache-2.0
//
// The scene in which nodes start on salvaged disks, which lack some keys: rule 17 of
// ring/repair/completeness/completeness.h. It may hit all racks at once, but each key in only one,
// so that every write of a quorum is left somewhere. All usual checks hold.
#include <algorithm>

#include "tests/simulator/world.h"

namespace dyno::simulator {

// `behind` may miss writes before that, even until it is given up.
void World::play_holes(NodeIndex behind) {
  const auto has_holes = [](const Process& each) { return each.disk.has_holes(); };
  if (!is_long_whole() || std::ranges::any_of(processes_, has_holes)) return;
  if (fault_random_.percent(50)) restart_after(behind, fault_random_.between(100, 7000) * kMs);
  at(fault_random_.between(1, 2900) * kMs, [this] { salvage_disks(); });
}

void World::salvage_disks() {
  if (calm_) return;
  std::vector<std::vector<std::string>> lost(processes_.size());
  for (const auto& [family, key] : keys_) {
    const auto rack = static_cast<size_t>(fault_random_.below(std::ssize(topology_.racks())));
    lost[owner(topology_.racks()[rack].number, key)].push_back(key);
  }
  size_t hit = 0;
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    const bool has_holes = fault_random_.percent(65);
    if (processes_[node].up && (has_holes || fault_random_.percent(50))) {
      restart_after(node, fault_random_.between(10, fault_random_.percent(70) ? 300 : 5000) * kMs);
    }
    if (!has_holes) continue;
    ++hit;
    probe<"fault: disk salvaged">();
    assess_crash(node);
    for (const std::string& key : lost[node]) {
      note(key, "lost at node " + std::to_string(node));
      const Token token = token_of(key, NodeEngine::kHashSeed);
      note_lost(node, {{token, token}});
    }
    processes_[node].disk.lose_keys(lost[node]);
    at(fault_random_.between(10, 3000) * kMs, [this, node] {
      if (processes_[node].up) interrupt_refill(node);
    });
  }
  if (hit == processes_.size()) probe<"scene: all disks salvaged">();
}

}  // namespace dyno::simulator
