// SPDX-License-Identifier: Apache-2.0
//
// Which faults happen, and when. Cuts, pauses and restarts come at any time. A node loses its data
// only while a quorum survives that (promises.cc), except in seeds with unsafe crashes.
#include <algorithm>
#include <optional>
#include <utility>

#include "tests/simulator/routed_node.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

bool World::is_whole() const {
  if (!blocked_.empty() || !barred_.empty()) return false;
  for (NodeIndex node = 0; node < node_count(); ++node) {
    const Process& process = processes_[node];
    if (!is_member(node) && topology_.node(node).held.empty() && !topology_.document().votes(node))
      continue;
    if (!process.up || process.paused || !is_member(node)) return false;
    const std::vector<View::NodeView>& seen = process.steward->view()->nodes;
    for (NodeIndex peer = 0; peer < std::min<size_t>(seen.size(), node_count()); ++peer) {
      if (seen[peer].state != NodeState::kNormal && is_member(peer)) return false;
    }
  }
  return true;
}

void World::upset() {
  ++upsets_;
  upset_us_ = now_us_;
}

bool World::sees_all_well(NodeIndex node) const {
  const Process& process = processes_[node];
  if (!process.steward->view()->nodes[node].may_write()) return false;
  for (NodeIndex peer : process.topology->node(node).sharers) {
    if (topology_.node(peer).dc_index != topology_.node(node).dc_index) continue;
    if (!process.steward->view()->nodes[peer].may_write()) return false;
    for (const auto& lane : process.lanes) {
      if (!lane->is_linked(peer)) return false;
    }
  }
  return true;
}

uint64_t World::health() {
  // The time that a view takes to reach all lanes.
  constexpr int64_t kTellUs = 10 * kMs;
  if (healthy_ == upsets_) return healthy_;
  if (now_us_ - upset_us_ < kTellUs || !is_whole()) return 0;
  for (NodeIndex node = 0; node < node_count(); ++node) {
    for (const auto& lane : processes_[node].lanes) {
      for (NodeIndex peer = 0; peer < node_count(); ++peer) {
        if (peer != node && is_member(peer) && !lane->is_linked(peer)) return 0;
      }
    }
  }
  return healthy_ = upsets_;
}

void World::next_fault() {
  if (calm_) return;
  at(fault_random_.between(conditions_.fault_every_us / 4, conditions_.fault_every_us * 2),
     [this] { next_fault(); });
  const Conditions& c = conditions_;
  if (c.fails_over && fault_random_.percent(25)) return make_outage();
  if (c.wish_percent > 0 && fault_random_.percent(c.wish_percent)) return make_wish();
  int64_t sum =
      c.partition_percent + c.pause_percent + c.crash_percent + c.clock_percent + c.clog_percent;
  int64_t dice = fault_random_.below(std::max<int64_t>(sum, 100));
  if ((dice -= conditions_.partition_percent) < 0) return make_partition();
  if ((dice -= conditions_.pause_percent) < 0) return make_pause();
  if ((dice -= conditions_.crash_percent) < 0) return make_crash();
  if ((dice -= conditions_.clock_percent) < 0) return make_clock_fault();
  if ((dice -= conditions_.clog_percent) < 0) return make_clog();
}

// Between a node and each other, connections can be made in one direction only. Meanwhile it may
// lose its memory. A write that a quorum has acknowledged may then be at any one of the others.
void World::raise_firewalls(NodeIndex node) {
  if (!is_long_whole()) return;
  probe<"scene: connections in one direction only">();
  const int64_t for_us = fault_random_.between(2000, 9000) * kMs;
  const int outward_percent = fault_random_.percent(50) ? 100 : 50;
  for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
    if (peer == node) continue;
    fault_random_.percent(outward_percent) ? bar(node, peer, for_us) : bar(peer, node, for_us);
  }
  if (fault_random_.percent(30)) return;
  at(fault_random_.between(1, 1500) * kMs, [this, node] {
    if (!calm_) restart_after(node, fault_random_.between(10, 300) * kMs);
  });
  at(for_us - kMs, [this, node, address = processes_[node].address] {
    if (processes_[node].address != address) return;  // The others may not find it.
    const bool lacks_donor = std::ranges::any_of(topology_.node(node).sharers, [&](NodeIndex peer) {
      return topology_.same_dc(node, peer) && barred_.contains({node, peer});
    });
    if (!lacks_donor || processes_[node].steward->own_state() == NodeState::kLoading) return;
    fail("node " + std::to_string(node) + " serves without the data of a replica that calls it");
  });
}

// A node's last increments reach only one peer, which is then away or slow while it restarts.
void World::hide_last_totals(NodeIndex node, NodeIndex aware) {
  if (!is_whole() || fault_random_.percent(40)) return;
  for (NodeIndex peer = 0; peer < processes_.size(); ++peer) {
    if (peer != node && peer != aware) slow_way(node, peer, kSecond, true);
  }
  at(fault_random_.between(100, 400) * kMs, [this, node, aware] {
    if (calm_ || !processes_[node].up) return;
    probe<"scene: last totals at one peer">();
    restart_after(node, fault_random_.between(10, 50) * kMs);
    if (conditions_.has_disks && fault_random_.percent(50)) lose_power(node);
    const int64_t away_us = fault_random_.between(500, 8000) * kMs;
    if (fault_random_.percent(70)) return isolate(aware, away_us);
    at(100 * kMs, [=, this] { slow_way(aware, node, away_us, false); });
  });
}

void World::make_pause() {
  auto node = static_cast<NodeIndex>(fault_random_.below(static_cast<int64_t>(processes_.size())));
  if (!processes_[node].up || processes_[node].paused) return;
  probe<"fault: process stopped for a while">();
  pause(node, fault_random_.percent(70) ? fault_random_.between(10, 2000) * kMs
                                        : fault_random_.between(2, 12) * kSecond);
}

void World::make_crash() {
  crash_one(static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_))));
}

void World::crash_one(NodeIndex node) {
  if (!processes_[node].up) return;
  const bool may_damage = may_lose(node) || conditions_.unsafe_crashes;
  if (!may_damage && conditions_.awaited() == Awaited::kNothing) return;
  probe<"fault: process lost its memory">();
  crash(node);
  if (conditions_.has_disks) may_damage ? damage_disk(node) : processes_[node].disk.end_process();
  if (has_operators() && processes_[node].disk.is_empty()) lose_document(node);
  at(fault_random_.between(10, fault_random_.percent(70) ? 500 : 10'000) * kMs, [this, node] {
    if (processes_[node].up) return;
    if (conditions_.starts_off_time && fault_random_.percent(40)) set_clock_far_off(node);
    start(node);
    if (fault_random_.percent(conditions_.clog_percent)) slow_refill(node);
  });
}

HintDisk* World::make_hint_disk(NodeIndex node) {
  ModelHintDisk& disk = processes_[node].hints = {};
  disk.refuses = [this] { return disk_random_.percent(1); };
  disk.next_read = [this, node] {
    if (disk_random_.percent(50)) {
      on(node, disk_random_.below(20 * kMs), [this, node] {
        for (uint16_t lane = 0; lane < conditions_.lanes; ++lane) settle(node, lane);
      });
      return HintDisk::Read::kNotYet;
    }
    const bool is_lost = disk_random_.percent(3);
    is_lost ? probe<"fault: hints on disk lost">() : probe<"hints read from disk">();
    return is_lost ? HintDisk::Read::kLost : HintDisk::Read::kDone;
  };
  return &disk;
}

void World::lose_power(NodeIndex node) {
  probe<"fault: power lost">();
  note("", "its machine lost power");
  Disk& disk = processes_[node].disk;
  const auto unsynced = static_cast<int64_t>(disk.unsynced());
  disk.lose_power(static_cast<size_t>(disk_random_.below(unsynced + 1)));
  if (!conditions_.syncs_known) may_be_stale_.insert(node);
}

void World::damage_disk(NodeIndex node) {
  Process& process = processes_[node];
  int64_t dice = disk_random_.below(100);
  if (dice < 40) {
    note("", "the process ended, its disk is there");
    process.disk.end_process();
  } else if (dice < 70) {
    lose_power(node);
  } else if (dice < 85) {
    probe<"fault: disk replaced by an older copy">();
    note("", "it starts on an older copy of its disk");
    process.disk = process.copy;
    may_be_stale_.insert(node);
  } else {
    probe<"fault: disk lost">();
    note("", "its disk is lost too");
    process.disk.erase();
  }
}

// Slows down one of the peers that refill the node's memory.
void World::slow_refill(NodeIndex node) {
  auto peer = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
  if (peer == node) return;
  int64_t for_us = fault_random_.between(100, 500) * kMs;
  at(fault_random_.between(5, 150) * kMs, [this, node, peer, for_us] {
    for (const auto& [id, connection] : connections_) {
      bool is_open = connection.there.open && connection.back.open;
      if (!is_open || connection.from != node || connection.to != peer) continue;
      if (!connection.back.clogged) clog(id, false, for_us);
    }
  });
}

// Slows down some connections of a node in one direction. Sometimes the node then crashes, and what
// they hold is lost.
void World::make_clog() {
  auto node = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
  std::vector<std::pair<uint64_t, bool>> chosen;
  bool outward = fault_random_.percent(50);
  for (const auto& [id, connection] : connections_) {
    bool is_open = connection.there.open && connection.back.open;
    bool there = (connection.from == node) == outward;
    const Pipe& pipe = there ? connection.there : connection.back;
    if (!is_open || pipe.clogged || (connection.from != node && connection.to != node)) continue;
    if (fault_random_.percent(40)) chosen.emplace_back(id, there);
  }
  if (chosen.empty()) return;
  probe<"fault: connections slow one way">();
  trace(13, chosen.size());
  note("", "slow one way: connections of node " + std::to_string(node));
  // Some for as long as an answer may take, or longer.
  int64_t longest_us = fault_random_.percent(50) ? kSecond : 8 * kSecond / conditions_.hurry;
  for (auto [id, there] : chosen) {
    clog(id, there, fault_random_.between(20 * kMs, std::max(longest_us, 2 * kSecond)));
  }
  if (!fault_random_.percent(conditions_.crash_percent)) return;
  at(fault_random_.between(20, 400) * kMs, [this, node] {
    if (!calm_ && !processes_[node].paused) crash_one(node);
  });
}

// An operator takes a node out of service and back. A node that is leaving may be restarted, too.
void World::make_wish() {
  static constexpr NodeState kWishes[] = {NodeState::kStandby, NodeState::kWritesOnly,
                                          NodeState::kLeaving};
  auto node = static_cast<NodeIndex>(fault_random_.below(std::ssize(processes_)));
  const NodeState state = kWishes[fault_random_.below(std::ssize(kWishes))];
  if (!processes_[node].up) return;
  tally("fault: an operator wants " + std::string(node_state_name(state)));
  if (state == NodeState::kLeaving) {
    on(node, fault_random_.between(200, 2000) * kMs, [this, node] { end_drained(node); });
  }
  wish(node, state, fault_random_.between(50, 6000) * kMs);
}

void World::wish(NodeIndex node, NodeState state, int64_t for_us) {
  trace(14, node);
  note("", "node " + std::to_string(node) + " is to be " + std::string(node_state_name(state)));
  auto tell = [this, node](int64_t after_us, NodeState wished) {
    on(node, after_us, [this, node, wished] {
      processes_[node].steward->wish(wished);
      upset();
      settle(node, 0);
    });
  };
  tell(0, state);
  tell(for_us, NodeState::kNormal);
}

// A data center serves nothing, or its nodes lose each other, while the others can be reached.
void World::make_outage() {
  const auto dc = static_cast<uint16_t>(fault_random_.below(std::ssize(topology_.dcs())));
  std::vector<NodeIndex> nodes;
  for (NodeIndex node = 0; node < node_count(); ++node) {
    if (topology_.node(node).dc_index == dc && processes_[node].up) nodes.push_back(node);
  }
  if (fault_random_.percent(50) || conditions_.long_cut_us > 0) {
    probe<"fault: data center on standby">();
    for (NodeIndex node : nodes) {
      wish(node, NodeState::kStandby, fault_random_.between(500, 4000) * kMs);
    }
    return;
  }
  probe<"fault: data center in pieces">();
  Links pairs;
  for (NodeIndex a : nodes) {
    for (NodeIndex b : nodes) {
      if (a != b) pairs.push_back({a, b});
    }
  }
  cut_links(pairs, draw_cut_us());
}

// Ends a process as SIGTERM does: once its peers have everything, if nothing else is amiss.
void World::end_drained(NodeIndex node) {
  Process& process = processes_[node];
  if (calm_ || process.steward->own_state() != NodeState::kLeaving || !blocked_.empty()) return;
  if (lock_hosts_ && lock_hosts_->is_busy(node)) return;
  if (routed_ && routed_->at(node).is_busy()) return;
  if (process.steward->view()->leaders->has_transferees || !are_logs_sound()) return;
  for (NodeIndex peer : process.topology->node(node).sharers) {
    if (process.lanes.back()->topology().epoch() != topology_.epoch()) return;
    const bool is_well = processes_[peer].up && !processes_[peer].paused &&
                         processes_[peer].steward->own_state() == NodeState::kNormal;
    if (!is_well) return;
    for (auto& lane : process.lanes) {
      const StreamSender& sender = *lane->streams().to(peer);
      const bool has_all = sender.last() == sender.acked() && sender.dirty().empty();
      if (!lane->is_linked(peer) || !has_all) return;
    }
  }
  probe<"process drained and ended">();
  drained_.insert({node, process.incarnation});
  restart_after(node, fault_random_.between(10, 2000) * kMs);
}

void World::make_clock_fault() {
  auto node = static_cast<NodeIndex>(fault_random_.below(static_cast<int64_t>(processes_.size())));
  if (conditions_.freezes_clocks && fault_random_.percent(70)) return freeze_clock(node);
  probe<"fault: clock set">();
  set_clock(node, fault_random_.between(-2000, 2000));
}

// A real process follows such a clock, which falls behind by small steps
// (src/peers/members/clock_guard.h). Afterwards it is right at once, or goes on from where it
// stood.
void World::freeze_clock(NodeIndex node) {
  if (processes_[node].frozen_ms) return;
  probe<"fault: clock frozen">();
  trace(15, node);
  note("", "the clock of node " + std::to_string(node) + " stands still");
  processes_[node].frozen_ms = now_of(node).unix_ms;
  upset();
  at(fault_random_.between(200, 8000) * kMs, [this, node] {
    Process& process = processes_[node];
    const std::optional<int64_t> shown_ms = std::exchange(process.frozen_ms, std::nullopt);
    if (!shown_ms) return;
    note("", "the clock of node " + std::to_string(node) + " goes again");
    if (fault_random_.percent(50)) return;
    set_clock(node, process.wall_offset_ms + *shown_ms - now_of(node).unix_ms);
  });
}

// Only a new process takes such a time (src/peers/members/clock_guard.h). A node that was ahead
// writes nothing until the others have reached its time, and the ring must come to rest before the
// end.
void World::set_clock_far_off(NodeIndex node) {
  constexpr int64_t kBehindMsMax = 3'600'000;
  constexpr int64_t kAheadMsMax = 40'000;
  const bool is_ahead = fault_random_.percent(50);
  is_ahead ? probe<"fault: start with a clock far ahead">()
           : probe<"fault: start with a clock far behind">();
  set_clock(node, is_ahead ? fault_random_.between(2000, kAheadMsMax)
                           : -fault_random_.between(2000, kBehindMsMax));
}

// It is corrected some seconds later.
void World::set_clock(NodeIndex node, int64_t offset_ms) {
  trace(8, node);
  note("", "the clock of node " + std::to_string(node) + " is off by " + std::to_string(offset_ms) +
               " ms");
  processes_[node].wall_offset_ms = offset_ms;
  upset();
  at(fault_random_.between(200, 8000) * kMs,
     [this, node] { processes_[node].wall_offset_ms = fault_random_.between(-40, 40); });
}

void World::note_given_up(const View& view) {
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    const View::NodeView& seen = view.nodes[node];
    if (!seen.is_awaited) may_be_stale_.insert(node);
    if (seen.is_awaited || (seen.incarnation == 0 && !seen.is_given_up)) continue;
    note_passed_over(node);
    // A process may give up one that it has never heard from.
    const uint32_t current = processes_[node].incarnation;
    const uint32_t incarnation = seen.incarnation != 0 ? seen.incarnation : current;
    if (!given_up_.insert({node, incarnation}).second) continue;
    const bool lives = processes_[node].up && incarnation == current;
    lives ? probe<"node given up that is there">() : probe<"node given up that is dead">();
    note("", "node " + std::to_string(node) + " is given up");
    if (lives && has_weak_writes_) note_late(processes_[node].steward->frontier().known_by_all());
  }
}

void World::heal() {
  calm_ = true;
  trace(9, 0);
  barred_.clear();
  read_rotten();
  std::vector<std::pair<NodeIndex, NodeIndex>> pairs(blocked_.begin(), blocked_.end());
  for (auto [a, b] : pairs) set_blocked(a, b, false);
  for (NodeIndex node = 0; node < node_count(); ++node) {
    processes_[node].wall_offset_ms = fault_random_.between(-40, 40);
    processes_[node].frozen_ms.reset();
    if (!processes_[node].up) start(node);
    if (!processes_[node].up) continue;
    on(node, 0, [this, node] { processes_[node].steward->wish(NodeState::kNormal); });
  }
}

}  // namespace dyno::simulator
