// SPDX-License-Identifier: Apache-2.0
//
// Scenes: conditions with few faults, but in combinations that chance alone produces too rarely.
// They repeat while clients are at work.
#include <algorithm>

#include "tests/simulator/world.h"

namespace dyno::simulator {

void World::play_scene() {
  if (calm_ || scene_ == Scene::kNone || scene_ == Scene::kContention || has_operators()) return;
  at(scene_ == Scene::kSlowRemovals ? kSecond : 3 * kSecond, [this] { play_scene(); });
  auto first = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
  auto step = static_cast<NodeIndex>(1 + fault_random_.below(std::ssize(processes_) - 1));
  auto second = static_cast<NodeIndex>((first + step) % processes_.size());
  if (scene_ == Scene::kLostWithMemory) return lose_with_memory(first, second);
  if (scene_ == Scene::kLeaders || scene_ == Scene::kRouted) return trouble_leader(first);
  if (scene_ == Scene::kRot) return play_rot(step);
  if (scene_ == Scene::kHoles) return play_holes(first);
  if (scene_ == Scene::kPartings) return play_parting(first);
  if (scene_ == Scene::kOrphans) return play_orphans();
  if (scene_ == Scene::kHandovers || scene_ == Scene::kLockedHandovers) return hand_over(first);
  if (Transfers::are_in(scene_) || scene_ == Scene::kAtomic) return;
  if (scene_ == Scene::kOldDisk) return start_on_old_disk(first);
  if (scene_ == Scene::kBlackout) return black_out(first);
  if (scene_ == Scene::kLateRelays) return is_whole() ? restart_twice(first) : void();
  if (scene_ == Scene::kLostAcks) return lose_acks(first);
  if (scene_ == Scene::kDisturbedFills) return lose_all_but(topology_.node(first).rack_number);
  if (scene_ == Scene::kStaleDonor) return replace_beside_cut_off(first, second);
  if (scene_ == Scene::kCutOff) return cut_off(first);
  if (scene_ == Scene::kFirewalls) return raise_firewalls(first);
  if (scene_ == Scene::kAbsentTotals) return hide_last_totals(first, second);
  if (scene_ == Scene::kSoleSurvivor) return survive_alone(first);
  if (scene_ == Scene::kBesideAbsent) return restart_beside_absent(first, second);
  if (scene_ == Scene::kLeftOutDisks) return leave_disks_out(first);
  if (scene_ == Scene::kNewestDisk) return hide_newest_disk(first, second);
  if (scene_ == Scene::kRestarts) return restart(first);
  if (scene_ == Scene::kCrossedWrites) return cross_writes(first, second);
  if (scene_ == Scene::kHeldUpLocks) return hold_up(first, second);
  if (scene_ == Scene::kUnevenRacks) return restart_beside_laggards(first);
  if (scene_ == Scene::kSlowRemovals) return slow_removals(first, second);
  late_answers(first, second);
  // Answers to requests that were made while clients were at work arrive when they rest.
  at(fault_random_.between(200, 900) * kMs, [this, first, second] {
    probe<"scene: answers come late">();
    slow_way(second, first, fault_random_.between(700, 1800) * kMs, false);
  });
}

// A node's last writes reach only one of its two peers before it crashes, and that peer is slow to
// tell the node about them when it comes back.
void World::lose_with_memory(NodeIndex node, NodeIndex unaware) {
  slow_way(node, unaware, 600 * kMs, true);
  at(fault_random_.between(40, 150) * kMs, [this, node, unaware] {
    if (calm_ || !is_whole()) return;
    probe<"scene: writes lost with their memory">();
    crash(node);
    int64_t back_us = fault_random_.between(10, 50) * kMs;
    at(back_us, [this, node, unaware] {
      start(node);
      slow_aware(node, unaware);
    });
  });
}

// What `writer` adds over one lane reaches the third node late, and what `remover` removes over one
// of its lanes reaches both others late. The other lanes, which serve reads, stay fast.
void World::slow_removals(NodeIndex remover, NodeIndex writer) {
  probe<"scene: removals come late">();
  auto adds = static_cast<uint16_t>(fault_random_.below(conditions_.lanes));
  auto removes = static_cast<uint16_t>(fault_random_.below(conditions_.lanes));
  for (const auto& [id, connection] : connections_) {
    if (!connection.there.open || !connection.back.open || connection.there.clogged) continue;
    bool tells = connection.from == writer && connection.to != remover && connection.lane == adds;
    bool untells = connection.from == remover && connection.lane == removes;
    if (tells || untells) clog(id, true, 900 * kMs);
  }
  auto third = static_cast<NodeIndex>(processes_.size() - remover - writer);
  int reads = (removes + 1) % conditions_.lanes;
  say(20 * kMs, writer, adds, "SADD");
  say(60 * kMs, remover, removes, "SREM");
  for (int64_t i = 0; i < 4; ++i) {
    say((100 + 10 * i) * kMs, remover, reads, nullptr);
    say((200 + 10 * i) * kMs, third, -1, nullptr);
  }
}

// What `writer` adds reaches `asker` only in the answer to a read, and that answer arrives after
// all nodes have removed the element and forgotten it. Heartbeats have their own connection.
void World::late_answers(NodeIndex asker, NodeIndex writer) {
  auto adds = static_cast<uint16_t>(1 + fault_random_.below(conditions_.lanes - 1));
  auto asks = static_cast<uint16_t>(1 + fault_random_.below(conditions_.lanes - 1));
  int64_t late_us = fault_random_.between(1200, 1700) * kMs;
  for (const auto& [id, connection] : connections_) {
    if (!connection.there.open || !connection.back.open) continue;
    bool tells = connection.from == writer && connection.to == asker && connection.lane == adds;
    if (tells && !connection.there.clogged) clog(id, true, 150 * kMs);
    bool is_asked = connection.from == asker && connection.lane == asks;
    if (is_asked && !connection.back.clogged) clog(id, false, late_us);
  }
  say(20 * kMs, writer, adds, "SADD");
  say(80 * kMs, asker, asks, nullptr);
  say(250 * kMs, static_cast<NodeIndex>(processes_.size() - asker - writer), -1, "SREM");
}

// Restarts a node on an old copy of its disk, after others have forgotten what was removed since.
void World::start_on_old_disk(NodeIndex node) {
  Process& process = processes_[node];
  process.copy = process.disk;
  process.copy.end_process();
  process.copy.note_copied(++copies_ << 16);
  at(fault_random_.between(1000, 2200) * kMs, [this, node] {
    if (calm_ || !is_whole()) return;
    probe<"scene: started on an old copy of its disk">();
    crash(node);
    processes_[node].disk = processes_[node].copy;
    may_be_stale_.insert(node);
    start(node);
    if (disk_random_.percent(50)) return;
    on(node, disk_random_.between(100, 1000) * kMs, [this, node] { interrupt_refill(node); });
  });
}

// It may have dropped some of its old data, or all.
void World::interrupt_refill(NodeIndex node) {
  Process& process = processes_[node];
  if (calm_ || process.steward->bootstrap().is_filled()) return;
  probe<"scene: ended while it replaced its old data">();
  crash(node);
  process.disk.end_process();
  start(node);
  check_claim(node, process.steward->view()->nodes[node].complete);
}

// Cuts a node off until it is given up and others have forgotten what was removed since.
void World::cut_off(NodeIndex node) {
  if (!is_whole()) return;
  probe<"scene: cut off for long">();
  isolate(node, fault_random_.between(2000, 5000) * kMs);
}

// Then another is replaced by an empty one, which is the first to reach it.
void World::replace_beside_cut_off(NodeIndex node, NodeIndex replaced) {
  if (!is_whole()) return;
  const int64_t cut_us = fault_random_.between(2000, 5000) * kMs;
  isolate(node, cut_us + fault_random_.between(500, 3000) * kMs);
  at(cut_us, [=, this] {
    if (calm_) return;
    probe<"scene: an empty node meets one that was given up">();
    restart_after(replaced, 10 * kMs);
    processes_[replaced].disk.erase();
    if (fault_random_.percent(50)) isolate(replaced, fault_random_.between(10, 900) * kMs);
    set_blocked(node, replaced, false);
    set_blocked(replaced, node, false);
  });
}

// While a node is cut off, all others lose their data. They begin anew, and give it up.
void World::survive_alone(NodeIndex node) {
  if (!is_whole()) return;
  probe<"scene: all others lose their data">();
  isolate(node, fault_random_.between(3000, 10'000) * kMs);
  for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
    if (peer == node) continue;
    restart_after(peer, 10 * kMs);
    processes_[peer].disk.erase();
    if (!conditions_.has_disks || !fault_random_.percent(50)) continue;
    at(fault_random_.between(3200, 5000) * kMs, [this, peer] {
      if (!calm_ && processes_[peer].up) restart_after(peer, 10 * kMs);
    });
  }
}

// The nodes stop, one of them earlier, and all are started without their disks by mistake. Once.
void World::leave_disks_out(NodeIndex first) {
  if (has_played_ || !is_whole()) return;
  has_played_ = true;
  const int64_t earlier_us = fault_random_.between(1, 2000) * kMs;
  crash(first);
  at(earlier_us, [this] {
    if (calm_) return;
    probe<"scene: started without their disks">();
    note_late(0);
    for (NodeIndex node = 0; node < processes_.size(); ++node) {
      restart_after(node, 10 * kMs);
      processes_[node].left_out = processes_[node].disk;
      processes_[node].disk.erase();
      may_be_stale_.insert(node);
    }
    const auto node = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
    at(fault_random_.between(2000, 5000) * kMs,
       [this, node, left_us = now_us_] { bring_disk_back(node, processes_.size(), left_us); });
  });
}

// The mistake is corrected node by node, each time when all serve.
void World::bring_disk_back(NodeIndex node, size_t remaining, int64_t left_us) {
  if (calm_) return;
  if (!is_whole()) return at(100 * kMs, [=, this] { bring_disk_back(node, remaining, left_us); });
  restart_after(node, 10 * kMs);
  processes_[node].disk = processes_[node].left_out;
  if (remaining == 1) {
    probe<"scene: all disks are back">();
    restored_before_us_ = left_us;
    return;
  }
  const auto next = static_cast<NodeIndex>((node + 1) % processes_.size());
  at(fault_random_.between(100, 3000) * kMs,
     [=, this] { bring_disk_back(next, remaining - 1, left_us); });
}

// Two nodes write without the third. Then one loses its disk, and the other stays away until it is
// given up. Once.
void World::hide_newest_disk(NodeIndex behind, NodeIndex newest) {
  if (has_played_ || !is_whole()) return;
  has_played_ = true;
  const int64_t without_us = fault_random_.between(200, 2900) * kMs;
  note_late(0);
  const int64_t behind_us = without_us + fault_random_.between(1, 4000) * kMs;
  fault_random_.percent(70) ? restart_after(behind, behind_us) : isolate(behind, behind_us);
  at(without_us, [=, this] {
    if (calm_) return;
    probe<"scene: the newest disk stays away">();
    const int64_t away_us = fault_random_.between(5000, 18'000) * kMs;
    restart_after(newest, away_us);
    const auto emptied = static_cast<NodeIndex>(processes_.size() - behind - newest);
    restart_after(emptied, fault_random_.between(10, 2000) * kMs);
    processes_[emptied].disk.erase();
    restored_before_us_ = now_us_;
    const NodeIndex restarted = fault_random_.percent(50) ? behind : emptied;
    at(fault_random_.between(4500, 25'000) * kMs, [=, this] {
      if (!calm_) restart_after(restarted, 10 * kMs);
    });
  });
}

// A node restarts while another is away, and so publishes nothing. It may then be cut off, too.
void World::restart_beside_absent(NodeIndex node, NodeIndex absent) {
  if (!is_whole()) return;
  probe<"scene: restarted beside a node that is away">();
  const int64_t away_us = fault_random_.between(3000, 8000) * kMs;
  fault_random_.percent(50) ? isolate(absent, away_us) : restart_after(absent, away_us);
  at(fault_random_.between(500, 1500) * kMs, [this, node] {
    if (calm_) return;
    restart_after(node, 10 * kMs);
    if (!fault_random_.percent(70)) return;
    at(fault_random_.between(20, 4000) * kMs, [this, node] {
      if (!calm_) isolate(node, fault_random_.between(2000, 5000) * kMs);
    });
  });
}

void World::restart_after(NodeIndex node, int64_t after_us) {
  crash(node);
  processes_[node].disk.end_process();
  at(after_us, [this, node] {
    if (!processes_[node].up) start(node);
  });
}

void World::isolate(NodeIndex node, int64_t for_us) {
  auto set = [this, node](bool blocked) {
    for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
      if (peer == node) continue;
      set_blocked(node, peer, blocked);
      set_blocked(peer, node, blocked);
    }
  };
  set(true);
  at(for_us, [set] { set(false); });
}

// Restarts a node while many clients want the same lock: as a rolling upgrade does, or at once.
void World::restart(NodeIndex node) {
  if (!is_whole()) return;
  if (fault_random_.percent(50)) {
    probe<"scene: restarted at once">();
    return restart_after(node, fault_random_.between(10, 1500) * kMs);
  }
  probe<"scene: to be drained and restarted">();
  on(node, 0, [this, node] {
    processes_[node].steward->wish(NodeState::kLeaving);
    settle(node, 0);
  });
  on(node, fault_random_.between(200, 800) * kMs, [this, node] { end_drained(node); });
  on(node, kSecond, [this, node] {
    processes_[node].steward->wish(NodeState::kNormal);
    settle(node, 0);
  });
}

// Two nodes do not reach each other, so that both run the writes of a lock. What they send to the
// third is held up again and again, for longer than a reservation lasts.
void World::hold_up(NodeIndex node, NodeIndex unreached) {
  probe<"scene: writes of a lock held up">();
  auto set = [this, node, unreached](bool blocked) {
    set_blocked(node, unreached, blocked);
    set_blocked(unreached, node, blocked);
  };
  set(true);
  at(2900 * kMs, [set] { set(false); });
  for (int64_t after_ms = 1000; after_ms < 2800; after_ms += 10) {
    at(after_ms * kMs, [this, from = fault_random_.percent(50) ? node : unreached] {
      for (const auto& [id, connection] : connections_) {
        const bool is_free = connection.there.open && !connection.there.clogged;
        if (calm_ || connection.from != from || !is_free || !fault_random_.percent(10)) continue;
        clog(id, true, fault_random_.between(100, 400) * kMs);
      }
    });
  }
}

// Some streams of a node stand still, so that its writes overtake each other, and then it dies. Or
// it stands in for the third node, which gets its leases back before `lagging` has those writes.
void World::cross_writes(NodeIndex node, NodeIndex lagging) {
  if (!is_whole()) return;
  probe<"scene: writes overtake each other">();
  const bool dies = fault_random_.percent(60);
  for (const auto& [id, connection] : connections_) {
    if (connection.from != node || !connection.there.open || connection.there.clogged) continue;
    if (dies ? fault_random_.percent(50) : connection.to == lagging) clog(id, true, 4500 * kMs);
  }
  const auto third = static_cast<NodeIndex>(processes_.size() - node - lagging);
  if (!dies) return bar(lagging, third, fault_random_.between(600, 1000) * kMs);
  at(fault_random_.between(20, 400) * kMs, [this, node] {
    if (!calm_) restart_after(node, fault_random_.between(10, 2000) * kMs);
  });
}

// Two of a node's peers lose their link, which holds back the horizon of their keys only. Then the
// node is filled anew, by peers whose horizons are far apart.
void World::restart_beside_laggards(NodeIndex node) {
  if (!is_whole()) return;
  const auto any_sharer = [this](NodeIndex of) {
    const std::vector<NodeIndex>& sharers = topology_.node(of).sharers;
    return sharers[static_cast<size_t>(fault_random_.below(std::ssize(sharers)))];
  };
  const NodeIndex first = any_sharer(node);
  const NodeIndex second = any_sharer(first);
  if (second == node) return cut_off(node);
  probe<"scene: restarted beside nodes that lag">();
  auto set = [this, first, second](bool blocked) {
    set_blocked(first, second, blocked);
    set_blocked(second, first, blocked);
  };
  set(true);
  at(fault_random_.between(2500, 5000) * kMs, [set] { set(false); });
  at(fault_random_.between(1000, 2000) * kMs, [this, node] {
    if (!calm_) restart_after(node, fault_random_.between(10, 2500) * kMs);
  });
}

// All machines lose power at once, some after their disks have begun to fail. One of them stays
// away until the others have served for a while.
void World::black_out(NodeIndex last) {
  if (!is_whole()) return;
  for (Process& process : processes_) {
    if (!fault_random_.percent(35)) continue;
    probe<"fault: syncs fail">();
    process.disk.set_failing(true);
  }
  at(fault_random_.between(20, 300) * kMs, [this, last] {
    for (Process& process : processes_) process.disk.set_failing(false);
    if (calm_) return;
    probe<"scene: all lost power">();
    for (NodeIndex node = 0; node < processes_.size(); ++node) {
      crash(node);
      lose_power(node);
      at(node == last ? 5500 * kMs : fault_random_.between(10, 100) * kMs, [this, node] {
        if (!processes_[node].up) start(node);
      });
    }
  });
}

// The first process is so young that the second one gives the same numbers to its frames.
void World::restart_twice(NodeIndex origin) {
  restart_after(origin, 10 * kMs);
  at(20 * kMs, [this, origin] { hold_relays(origin); });
}

// What the gateways of the other data center pass on arrives only when its origin has restarted.
void World::hold_relays(NodeIndex origin) {
  if (calm_) return;
  if (!is_whole()) return at(10 * kMs, [this, origin] { hold_relays(origin); });
  const auto is_far = [&](NodeIndex node) {
    return topology_.node(node).dc_index != topology_.node(origin).dc_index;
  };
  const int64_t held_us = fault_random_.between(600, 1500) * kMs;
  for (const auto& [id, connection] : connections_) {
    const bool is_free = connection.there.open && !connection.there.clogged;
    if (is_free && is_far(connection.from) && is_far(connection.to)) clog(id, true, held_us);
  }
  at(fault_random_.between(200, 400) * kMs, [this, origin] {
    if (calm_ || !processes_[origin].up) return;
    probe<"scene: relayed after its origin's end">();
    restart_after(origin, 10 * kMs);
  });
}

// A node acknowledges writes of the other data center and restarts before its neighbours have them.
// One of these gets them in time, the other much later. The origins may not notice the restart.
void World::lose_acks(NodeIndex node) {
  if (!is_whole()) return;
  std::vector<NodeIndex> near = topology_.node(node).sharers;
  std::erase_if(near, [&](NodeIndex peer) {
    return topology_.node(peer).dc_index != topology_.node(node).dc_index;
  });
  const int64_t held_us = fault_random_.between(700, 1000) * kMs;
  for (const auto& [id, connection] : connections_) {
    if (!connection.there.open || connection.there.clogged) continue;
    if (connection.to == near.front()) clog(id, true, held_us);
    if (connection.to == near.back()) clog(id, true, held_us + kSecond);
  }
  at(fault_random_.between(200, 300) * kMs, [this, node, donor = near.front()] {
    if (calm_ || !processes_[node].up) return;
    probe<"scene: acknowledged and restarted">();
    if (fault_random_.percent(50)) hide_end(node, fault_random_.between(700, 1500) * kMs);
    restart_after(node, 10 * kMs);
    at(11 * kMs, [this, node, donor] { slow_aware(node, donor); });
  });
}

// For a while the other data centers learn neither of the end of the process, nor of the next one.
void World::hide_end(NodeIndex node, int64_t for_us) {
  for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
    if (topology_.node(peer).dc_index == topology_.node(node).dc_index) continue;
    for (auto& [id, connection] : connections_) {
      if (connection.from != peer || connection.to != node) continue;
      connection.back.last_us = std::max(connection.back.last_us, now_us_ + for_us);
    }
    set_blocked(node, peer, true);
    at(for_us, [this, node, peer] { set_blocked(node, peer, false); });
  }
}

// Slows down all peers of a restarted node but `unaware`. Waits until the node has heard of all
// peers, because it does not begin to serve before that.
void World::slow_aware(NodeIndex node, NodeIndex unaware) {
  const Process& process = processes_[node];
  if (calm_ || !process.up || process.steward->own_state() != NodeState::kLoading) return;
  const View& view = *process.steward->view();
  bool has_heard = std::all_of(view.nodes.begin(), view.nodes.end(),
                               [](const auto& seen) { return seen.state != NodeState::kDown; });
  if (!has_heard) {
    at(kMs, [this, node, unaware] { slow_aware(node, unaware); });
    return;
  }
  for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
    if (peer != node && peer != unaware) slow_way(peer, node, 600 * kMs, true);
  }
}

// For a while, the connections that `to` dialed carry nothing from `from` to `to`; with `both`, nor
// do those that `from` dialed. Without `both`, lane 0 is spared, since it has the heartbeats.
void World::slow_way(NodeIndex from, NodeIndex to, int64_t for_us, bool both) {
  for (const auto& [id, connection] : connections_) {
    if (!connection.there.open || !connection.back.open) continue;
    bool answers = connection.from == to && connection.to == from;
    bool asks = connection.from == from && connection.to == to;
    if (!(both ? answers || asks : answers && connection.lane != 0)) continue;
    const Pipe& pipe = asks ? connection.there : connection.back;
    if (!pipe.clogged) clog(id, asks, for_us);
  }
}

}  // namespace dyno::simulator
