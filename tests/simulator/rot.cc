// SPDX-License-Identifier: Apache-2.0
//
// The scene in which values on the disk of one node become unreadable, while other nodes are slow
// or cut off. No write is lost by that alone: each is at another replica, or in a stream to it. So
// all usual checks hold, but commands on such a value may be refused. In the end every value that
// a client reads must have been replaced.
#include <algorithm>

#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr NodeIndex kRotting = 0;

}  // namespace

void World::play_rot(NodeIndex other) {
  const int64_t for_us = fault_random_.between(300, 2500) * kMs;
  const int64_t dice = fault_random_.below(100);
  if (dice < 40) {
    isolate(other, for_us);
  } else if (dice < 60) {
    slow_way(kRotting, other, for_us, fault_random_.percent(50));
  } else if (dice < 90) {
    // Repair has the first lane.
    for (const auto& [id, link] : connections_) {
      const bool is_open = link.there.open && link.back.open && !link.there.clogged;
      if (is_open && link.from == kRotting && link.lane != 0) clog(id, true, for_us);
    }
  }
  at(fault_random_.percent(50) ? for_us - kMs : fault_random_.below(for_us),
     [this] { rot_values(); });
  // A false claim lasts only until the next repair.
  for (int64_t i = 0; i < 100; ++i)
    at(for_us + i * 10 * kMs, [this, other] { check_frontier(other); });
}

void World::rot_values() {
  if (calm_ || conditions_.cold_percent == 0) return;
  NodeEngine& engine = *processes_[kRotting].engine;
  const bool may_skip = conditions_.log_bytes_max < (size_t{1} << 20);
  for (const auto& [family, key] : keys_) {
    const auto has_copy = [&, &name = key](RackNumber rack) {
      const NodeIndex node = owner(rack, name);
      return node != kRotting && processes_[node].engine->state_of(name) == engine.state_of(name);
    };
    if (!fault_random_.percent(40)) continue;
    if (may_skip && std::ranges::none_of(topology_.dcs().front().racks, has_copy)) continue;
    if (!engine.cold()->chill(key)) continue;
    engine.cold()->rot(key);
    probe<"fault: value damaged">();
    note(key, "its value is damaged at node " + std::to_string(kRotting));
  }
}

bool World::has_rotten() const {
  return scene_ == Scene::kRot && conditions_.cold_percent != 0 &&
         std::ranges::any_of(keys_, [this](const auto& key) {
           return processes_[kRotting].engine->cold()->is_rotten(key.second);
         });
}

// Damage shows only when the value is read.
void World::read_rotten() {
  if (!has_rotten()) return;
  NodeEngine& engine = *processes_[kRotting].engine;
  for (const auto& [family, key] : keys_) {
    std::string request;
    append_request(&request, {"DUMP", key});
    if (engine.cold()->is_rotten(key)) (void)engine.run(request);
  }
  fetch(kRotting);
  at(kSecond, [this] { read_rotten(); });
}

}  // namespace dyno::simulator
