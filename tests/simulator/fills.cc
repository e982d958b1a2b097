// SPDX-License-Identifier: Apache-2.0
//
// A scene with checks of its own: all racks but one lose their data, and the one that keeps it is
// disturbed while it fills them. No quorum promises anything then, but the data is still there.
//
// What the keepers had must be on every node that says it is complete; on every node that serves,
// unless a keeper was out of its reach; and on all nodes once an operator would call the ring
// whole, and restart the keepers.
#include <algorithm>

#include "tests/simulator/world.h"

namespace dyno::simulator {

void World::lose_all_but(RackNumber rack) {
  if (!is_long_whole() || ledger_.keys.empty()) return;
  probe<"scene: all racks but one lose their data">();
  fill_ = {.keepers = topology_.rack(rack).nodes, .began_us = now_us_};
  for (const auto& [key, history] : ledger_.keys) {
    if (!is_judged(key)) continue;
    const Process& keeper = processes_[owner(rack, key)];
    const HeldKey held = keeper.engine->held(key);
    for (const Write& write : history.writes) {
      // What is later may not be on its disk.
      if (write.stamp > keeper.steward->view()->published) continue;
      if (ledger_.is_known(key, held, write, horizon_)) fill_.kept[key].push_back(write);
    }
  }
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (topology_.node(node).rack_number == rack) continue;
    restart_after(node, fault_random_.between(10, 20) * kMs);
    processes_[node].disk.erase();
  }
  at(20 * kMs, [this] { disturb_fill(); });
}

// Waits until all know of the keepers: a node that does not takes the ring for a new one.
void World::disturb_fill() {
  if (calm_) return;
  const auto knows_keepers = [this](const Process& process) {
    return process.up && std::ranges::all_of(fill_.keepers, [&](NodeIndex keeper) {
             return process.steward->view()->nodes[keeper].state == NodeState::kNormal;
           });
  };
  if (!std::ranges::all_of(processes_, knows_keepers)) return at(kMs, [this] { disturb_fill(); });
  fill_.may_serve_alone = now_us_ - fill_.began_us >= Bootstrap::kGraceUs;
  const bool may_restart = fault_random_.percent(50);
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (!fault_random_.percent(70)) continue;
    const int64_t after_us = fault_random_.below(fault_random_.percent(50) ? 5 * kMs : 100 * kMs);
    const int64_t for_us =
        fault_random_.between(10, fault_random_.percent(50) ? 500 : 12'000) * kMs;
    const bool is_keeper = std::ranges::count(fill_.keepers, node) > 0;
    const bool restarts = may_restart && (!is_keeper || conditions_.has_disks);
    if (!is_keeper && !restarts) continue;
    at(after_us, [=, this] {
      if (calm_) return;
      tally(std::string(is_keeper ? "scene: donor " : "scene: filled node ") +
            (restarts ? "restarts" : "stands still"));
      if (!restarts) return pause(node, for_us);
      fill_.may_serve_alone = true;
      restart_after(node, for_us);
    });
  }
}

// For a heartbeat or two, the ring may look whole although a node is about to be refilled.
bool World::is_long_whole() const {
  constexpr int64_t kHeartbeatsUs = 500 * kMs;
  return is_whole() && now_us_ - upset_us_ >= kHeartbeatsUs;
}

void World::check_filled() {
  if (fill_.kept.empty()) return;
  const bool is_over = is_long_whole();
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    const Process& process = processes_[node];
    // No peer trusts a node that is dropping its data, whatever it says.
    if (!process.up || process.steward->is_dropping()) continue;
    const bool serves = process.steward->own_state() == NodeState::kNormal;
    const bool needs_all = is_over || (serves && !fill_.may_serve_alone);
    const Stamp complete = process.steward->view()->nodes[node].complete;
    for (const auto& [key, writes] : fill_.kept) {
      if (!topology_.owns(node, token_of(key, NodeEngine::kHashSeed))) continue;
      if (!needs_all && writes.front().stamp > complete) continue;
      const HeldKey held = process.engine->held(key);
      for (const Write& write : writes) {
        if (!needs_all && write.stamp > complete) continue;
        if (ledger_.is_known(key, held, write, horizon_)) continue;
        return fail("node " + std::to_string(node) + (needs_all ? " serves" : " is complete") +
                        " without the write " + std::to_string(write.stamp) + " of " + key + " " +
                        write.place + ", which a rack had kept",
                    key);
      }
    }
  }
  if (!is_over) return;
  probe<"scene: all were filled by one rack">();
  fill_ = {};
}

}  // namespace dyno::simulator
