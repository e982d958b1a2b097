// SPDX-License-Identifier: Apache-2.0
//
// The scene in which nodes hear that they were given up, just before all others are lost for good:
// rules 8 and 18 of ring/repair/completeness/completeness.h. These *orphans* are the last node, or
// the last data center if there are several. They must keep their data, and serve once the others
// are forgotten.
#include "tests/simulator/world.h"

namespace dyno::simulator {

bool World::is_orphan(NodeIndex node) const {
  const auto last = static_cast<NodeIndex>(processes_.size() - 1);
  return topology_.dcs().size() > 1 ? topology_.same_dc(node, last) : node == last;
}

// The others can dial first, so that the orphans hear of the horizon and cannot be filled. Once.
void World::play_orphans() {
  if (parted_until_us_ != 0 || !is_long_whole()) return;
  note_late(0);
  const int64_t cut_us = fault_random_.between(4000, 8000) * kMs;
  const int64_t lost_us = cut_us + 3 * kSecond;
  parted_until_us_ = now_us_ + lost_us;
  for (NodeIndex orphan = 0; orphan < processes_.size(); ++orphan) {
    for (NodeIndex other = 0; other < processes_.size(); ++other) {
      if (!is_orphan(orphan) || is_orphan(other)) continue;
      bar(other, orphan, cut_us);
      bar(orphan, other, lost_us + kMs);
    }
  }
  at(lost_us, [this] { lose_all_but_orphans(); });
}

void World::lose_all_but_orphans() {
  if (calm_) return;
  const bool are_forgotten = fault_random_.percent(40);
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (is_orphan(node)) {
      if (processes_[node].steward->is_dropping()) probe<"scene: stale, and all others are lost">();
      may_be_stale_.erase(node);  // From here on, check_drop() allows it none.
      if (are_forgotten) on(node, kSecond, [this, node] { forget_lost(node); });
    } else {
      restart_after(node, fault_random_.between(are_forgotten ? 12'000 : 10, 15'000) * kMs);
      processes_[node].disk.erase();
    }
  }
}

void World::forget_lost(NodeIndex orphan) {
  probe<"fault: an operator forgets nodes">();
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (!is_orphan(node)) processes_[orphan].steward->forget(node);
  }
  on(orphan, 10 * kSecond, [this, orphan] {
    if (calm_ || processes_[orphan].steward->own_state() == NodeState::kNormal) return;
    fail("node " + std::to_string(orphan) + " waits for nodes that it was told to forget");
  });
}

}  // namespace dyno::simulator
