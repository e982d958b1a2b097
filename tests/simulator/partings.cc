// SPDX-License-Identifier: Apache-2.0
//
// The scene in which a data center is cut off until the others give it up, and goes on by itself:
// rule 6 of ring/repair/completeness/gaps.h. The line returns link by link, while nodes on both
// sides restart or stay away. No disk loses anything, so every write of a quorum must survive.
#include <utility>

#include "tests/simulator/world.h"

namespace dyno::simulator {

void World::play_parting(NodeIndex node) {
  const bool is_parted = now_us_ < parted_until_us_;
  if (is_parted || (late_from_ == 0 ? !is_long_whole() : fault_random_.percent(50))) return;
  // What was written from here on may outlast its removal.
  for (const Process& process : processes_) {
    if (process.up) note_late(process.steward->frontier().known_by_all());
  }
  has_parted_dc_ = true;
  probe<"scene: a data center goes on by itself">();
  const int64_t cut_us = fault_random_.between(2000, 6000) * kMs;
  const int64_t return_us = fault_random_.percent(30) ? kMs : fault_random_.between(1, 8) * kSecond;
  parted_until_us_ = now_us_ + cut_us + return_us;
  const auto dc = static_cast<uint16_t>(1 + node % (topology_.dcs().size() - 1));
  for (NodeIndex near = 0; near < processes_.size(); ++near) {
    for (NodeIndex far = 0; far < processes_.size(); ++far) {
      if (topology_.node(near).dc_index != dc || topology_.same_dc(near, far)) continue;
      part(near, far, cut_us, return_us);
    }
  }
  for (int64_t left = fault_random_.between(0, 8); left > 0; --left) {
    at(fault_random_.below(cut_us + return_us + 2 * kSecond), [this, dc] { disturb_parting(dc); });
  }
}

// After `cut_us`, each of the two needs up to `return_us` until it can dial the other.
void World::part(NodeIndex a, NodeIndex b, int64_t cut_us, int64_t return_us) {
  for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
    bar(from, to, cut_us + fault_random_.below(return_us));
  }
}

// Restarts one node, or all on one side.
void World::disturb_parting(uint16_t dc) {
  if (calm_) return;
  const auto chosen = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
  const bool hits_side = fault_random_.percent(30);
  const int64_t away_ms = fault_random_.percent(70) ? 300 : 10'000;
  const auto is_apart = [&](NodeIndex node) { return topology_.node(node).dc_index == dc; };
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    const bool is_hit = hits_side ? is_apart(node) == is_apart(chosen) : node == chosen;
    if (!is_hit || !processes_[node].up) continue;
    if (processes_[node].steward->is_dropping()) probe<"scene: ended while it was stale">();
    restart_after(node, fault_random_.between(10, away_ms) * kMs);
  }
}

}  // namespace dyno::simulator
