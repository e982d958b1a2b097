// SPDX-License-Identifier: Apache-2.0
//
// The processes of a world: how they start and end, how they carry out what their state machines
// ask for, and what they do besides.
#include <algorithm>
#include <utility>
#include <variant>

#include "protocol/check.h"
#include "protocol/number.h"
#include "ring/core/planted_fault.h"
#include "tests/simulator/routed_node.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

// A restarted node may get another address. The first node keeps its own, so that all find a peer.
void World::move(NodeIndex node) {
  if (node == 0 || processes_[node].incarnation == 0) return;
  if (!is_member(0) || !topology_.is_listed(0)) return;
  if (!move_random_.percent(conditions_.move_percent)) return;
  probe<"process came back elsewhere">();
  processes_[node].address.port += 1000;
  note("", "node " + std::to_string(node) + " is now at " + processes_[node].address.text());
}

void World::start(NodeIndex node) {
  // A fault may have restarted it before its first start was due.
  if (processes_[node].up) return;
  assess_crash(node);
  if (!is_member(node)) return;
  move(node);
  Process& process = processes_[node];
  process.up = true;
  process.paused = false;
  process.started_us = now_us_;
  ++process.life;
  if (process.incarnation == 0 || !is_planted(PlantedFault::kSameIncarnation)) {
    ++process.incarnation;
  }
  trace(1, node);
  note("", "node " + std::to_string(node) + " starts");
  process.states.clear();
  process.was_caught_up = true;
  process.has_published = process.has_published && !process.disk.is_empty();
  upset();
  make_engine(node);
  make_machines(node);
  for (int lane = 0; lane < conditions_.lanes; ++lane) {
    process.lanes[static_cast<size_t>(lane)]->handle_timeout(now_of(node));
    settle(node, static_cast<uint16_t>(lane));
  }
}

// Creates the engine, with the data that the disk has.
void World::make_engine(NodeIndex node) {
  Process& process = processes_[node];
  process.engine = std::make_unique<NodeEngine>(*process.topology, node, process.incarnation,
                                                now_of(node).unix_ms, used_);
  if (engine_fault != nullptr) process.engine->faults().*engine_fault = true;
  if (conditions_.history_bytes > 0) process.engine->keep_histories(conditions_.history_bytes);
  if (conditions_.has_disks) {
    process.disk.use(conditions_.syncs_known);
    process.engine->use(process.disk);
    write_disk(node);
  }
  if (conditions_.cold_percent > 0) {
    process.engine->spill();
    if (conditions_.has_pages) process.engine->cold()->pack_less();
    cool(node);
  }
  StoreListener listener{.is_crowded = conditions_.is_crowded, .is_lied_to = has_lies};
  listener.committed = [this](std::string_view frames) { note_committed(frames); };
  listener.dropped = [this, node](const DropLimits& limits, bool spares) {
    spares ? probe<"old data dropped, but for the best copies">() : probe<"old data dropped">();
    note("", "node " + std::to_string(node) + " drops what is not later than " +
                 std::to_string(limits.limit) + ", and of some keys " +
                 std::to_string(limits.least()));
    // Only after too many faults may peers have removed what they had never had.
    if (spares && !losses_.empty()) note_late(0);
    processes_[node].kept.clear();
    note_passed_over(node);
    check_drop(node);
  };
  if (conditions_.refused_per_thousand > 0) {
    listener.refuses = [this, node](std::string_view frame) {
      // Refuses the same frames each time.
      const uint64_t dice = std::hash<std::string_view>()(frame) + node * uint64_t{7919};
      if (dice % 1000 >= conditions_.refused_per_thousand) return false;
      probe<"frame refused">();
      note_frame(node, "refuses", frame);
      upset();
      return true;
    };
  }
  process.has_next_turn = false;
  if (conditions_.short_turns_percent > 0) {
    listener.has_no_time = [this, node] {
      if (!turn_random_.percent(conditions_.short_turns_percent)) return false;
      probe<"frame waited for its turn">();
      if (std::exchange(processes_[node].has_next_turn, true)) return true;
      on(node, turn_random_.below(kMs), [this, node] {
        processes_[node].has_next_turn = false;
        disk_moved(node);
      });
      return true;
    };
  }
  if (verbose_) {
    listener.applied = [this, node](std::string_view frames, bool is_state) {
      note_frame(node, is_state ? "pulled" : "was told", frames);
    };
  }
  for (int i = 0; i <= conditions_.lanes; ++i) {
    process.stores.push_back(process.engine->make_store(listener));
  }
}

void World::make_machines(NodeIndex node) {
  Process& process = processes_[node];
  StateAge age;
  age.answer_max_us /= conditions_.hurry;
  age.kept_us /= conditions_.hurry;
  StewardOptions steward;
  steward.lanes = static_cast<uint16_t>(conditions_.lanes);
  steward.claim = {1, process.address, topology_.node(node).address};
  if (conditions_.absence_us > 0) steward.absence.window_us = conditions_.absence_us;
  steward.is_preferred = topology_.node(node).rack_number == conditions_.primary_rack;
  steward.absence.ordered_us /= conditions_.hurry;
  steward.mesh = mesh;
  steward.anti_entropy.age = age;
  steward.anti_entropy.wan_bytes_per_second = conditions_.wan_rate;
  steward.anti_entropy.piece_bytes = conditions_.piece_bytes;
  // Each round looks at all slots, which is most of what a seed costs.
  if (conditions_.hurry > 1) steward.anti_entropy.background_us = 3 * kSecond;
  steward.consensus.kept_bytes_max = conditions_.log_bytes_max;
  steward.changes = {
      .gather_us = 200 * kMs, .joiner_patience_us = 6 * kSecond, .left_patience_us = kSecond};
  if (has_operators()) {
    steward.make_topology = [this, node](const SharedDocument& next) {
      return install(node, next);
    };
  }
  const Topology& topology = *process.topology;
  process.logs = std::make_unique<SharedLogs>(steward.lanes, conditions_.has_disks);
  process.steward = std::make_unique<Steward>(topology, node, process.incarnation, steward,
                                              process.stores.front()->parts(), *process.logs);
  if (conditions_.has_disks) {
    process.disk.serve_logs(process.logs.get(), conditions_.awaited(), process.incarnation);
    process.steward->use_disk(process.disk, process.disk.stored_logs());
  }
  if (!process.disk.is_empty()) {
    probe<"process came back with its disk">();
    if (process.disk.has_holes()) {
      process.steward->await_all_donors();
      process.steward->note_holes();
    }
    process.steward->begin(process.disk.known(), process.disk.horizon(), process.disk.lineage());
  }
  LaneOptions options;
  options.mesh = mesh;
  options.coordinator.age = age;
  options.coordinator.may_leave_dc = conditions_.fails_over;
  options.coordinator.hash = NodeEngine::kHashSeed;
  if (lock_hosts_ || routed_) {
    LockTable* locks = routed_ ? &routed_->start(node).table() : lock_hosts_->start(node);
    options.coordinator.locks = locks;
    process.logs->set_locks(locks);
  }
  if (conditions_.queues_writes) {
    options.coordinator.writes = {.large_bytes = 1, .bytes_min = 30, .bytes_max = 120};
  }
  options.stream.log_bytes_max = conditions_.log_bytes_max;
  options.stream.window_bytes_max = 4096;
  options.stream.batch_bytes_max = 1024;
  options.stream.shelf = {conditions_.hint_disk_bytes, 400};
  options.hint_disk = make_hint_disk(node);
  if (conditions_.awaited() != Awaited::kNothing) options.log_disk = &process.disk;
  options.compresses_wan = conditions_.compresses;
  options.wan_bytes_per_second = conditions_.wan_rate;
  Identity identity{"simulated",
                    NodeEngine::kHashSeed,
                    node,
                    process.incarnation,
                    static_cast<uint16_t>(conditions_.lanes),
                    steward.claim};
  for (int lane = 0; lane < conditions_.lanes; ++lane) {
    process.lanes.push_back(
        std::make_unique<Lane>(topology, identity, static_cast<uint16_t>(lane), options,
                               process.stores[static_cast<size_t>(lane) + 1]->parts(),
                               *process.logs, lane == 0 ? process.steward.get() : nullptr));
  }
  if (routed_) routed_->at(node).open_gates();
  process.links.assign(static_cast<size_t>(conditions_.lanes), {});
  process.timer_us.assign(static_cast<size_t>(conditions_.lanes), -1);
}

void World::crash(NodeIndex node) {
  Process& process = processes_[node];
  trace(2, node);
  note("", "node " + std::to_string(node) + " loses its memory");
  upset();
  process.has_just_crashed = true;
  at(0, [this, node] { assess_crash(node); });
  collect_probes(process);
  for (auto& [id, op] : ledger_.ops) {
    if (op.node == node && op.ended_us < 0) op.ended_us = now_us_;
  }
  std::vector<uint64_t> cut;
  for (const auto& [id, connection] : connections_) {
    if (!connection.there.open && !connection.back.open) continue;
    if (connection.from == node || connection.to == node) cut.push_back(id);
  }
  ++process.life;
  process.up = false;
  process.paused = false;
  process.backlog.clear();
  process.parked.clear();
  process.waits.clear();
  process.held.clear();
  process.disk.stop_serving();
  process.served = nullptr;
  process.last_served = 0;
  process.lanes.clear();
  process.steward.reset();
  if (lock_hosts_) lock_hosts_->stop(node);
  if (routed_) routed_->stop(node);
  process.stores.clear();
  graveyard_.push_back(std::move(process.engine));
  for (uint64_t id : cut) break_link(id);
}

void World::pause(NodeIndex node, int64_t for_us) {
  Process& process = processes_[node];
  process.paused = true;
  upset();
  trace(3, node);
  note("", "node " + std::to_string(node) + " stops for " + std::to_string(for_us / kMs) + " ms");
  uint64_t life = process.life;
  at(for_us, [this, node, life] {
    Process& resumed = processes_[node];
    if (resumed.life != life) return;
    resumed.paused = false;
    upset();
    for (auto& act : std::exchange(resumed.backlog, {})) {
      if (resumed.life != life) return;
      act();
    }
  });
}

// As src/storage/log/write_log.h does: gathers changes for a moment, writes them, and syncs when
// due.
void World::write_disk(NodeIndex node) {
  constexpr int64_t kGatherUs = 5 * kMs;
  Process& process = processes_[node];
  process.disk.hand_over(process.engine->clock());
  if (process.steward && process.steward->bootstrap().is_filled()) process.disk.note_repaired();
  int64_t every_us = conditions_.sync_every_us;
  on(node, kGatherUs, [this, node] { write_disk(node); });
  // Disks that wait for each other must not sync in step.
  const bool is_due = conditions_.awaits_syncs
                          ? disk_random_.below(every_us + kGatherUs) < kGatherUs
                          : now_us_ / kGatherUs % std::max<int64_t>(every_us / kGatherUs, 1) == 0;
  if (is_due) process.disk.sync();
  if ((conditions_.awaits_syncs && !is_due) || !process.disk.take_awaited()) return;
  probe<"reply or ack waited for the disk">();
  for (size_t lane = 0; lane < process.lanes.size(); ++lane)
    settle(node, static_cast<uint16_t>(lane));
}

void World::copy_disk() {
  auto node = static_cast<NodeIndex>(disk_random_.below(std::ssize(processes_)));
  processes_[node].copy = processes_[node].disk;
  processes_[node].copy.end_process();
  processes_[node].copy.note_copied(++copies_ << 16);
  at(disk_random_.between(500, 4000) * kMs, [this] { copy_disk(); });
}

// Carries out what a lane asks for, until it asks for nothing more.
void World::settle(NodeIndex node, uint16_t lane) {
  Process& process = processes_[node];
  uint64_t life = process.life;
  while (process.life == life) {
    process.engine->set_time(now_of(node).unix_ms);
    if (process.last_served != 0) publish_pops(node, lane);
    if (process.lanes[lane]->coordinator().is_yielding()) move_waiters(node, lane);
    if (routed_) routed_->at(node).begin_turn(lane);
    Outbox& drained = process.lanes[lane]->drain(now_of(node));
    look_at_commits(node);
    release_replies(node, lane);
    if (hunter_ && lane == 0) hunter_->look_at(node);
    if (drained.empty()) break;
    Outbox box = std::exchange(drained, {});
    for (auto& [peer, reason] : box.hangups) {
      trace(4, peer);
      tally("hangup: " + reason.substr(0, reason.find(':')));
      auto found = process.links[lane].find(peer);
      if (found == process.links[lane].end()) continue;
      close_end(found->second, false);
      process.links[lane].erase(peer);
    }
    for (const Outbox::Dial& wanted : box.dials) dial(node, lane, wanted);
    for (auto& [peer, bytes] : box.to_nodes) {
      if (bytes.empty()) continue;
      auto found = process.links[lane].find(peer);
      if (found != process.links[lane].end()) send(found->second, true, std::move(bytes));
    }
    for (auto& [link, bytes] : box.to_links) {
      if (!bytes.empty()) send(link, false, std::move(bytes));
    }
    for (const Outbox::Close& close : box.closes) {
      tally("closed: " + close.reason.substr(0, close.reason.find(':')));
      close_end(close.link, true);
    }
    for (const Note& note : box.notes) route(node, note);
    for (Outbox::Answer& answer : box.answers) {
      if (lock_hosts_ && lock_hosts_->take_answer(answer)) continue;
      // The ids of a gate are larger than those of the workload.
      routed_&& answer.request >= next_op_ ? routed_->at(node).answer(lane, std::move(answer))
                                           : answered(answer.request, answer.outcome, answer.bytes);
    }
    for (uint64_t run : box.withdrawn) withdraw_run(node, lane, run);
    const uint32_t epoch = process.lanes[lane]->topology().epoch();
    for (const Outbox::Run& run : box.runs) {
      if (network_random_.percent(80)) {
        run_command(node, lane, run, epoch);
      } else {
        on(node, network_random_.below(3 * kMs), [this, node, lane, run, epoch] {
          run_command(node, lane, run, epoch);
          settle(node, lane);
        });
      }
    }
  }
  if (process.life != life) return;
  if (routed_) routed_->at(node).end_turn(lane);
  fetch(node);
  arm(node, lane);
}

// Moves some values to disk; now and then, memory is full.
void World::cool(NodeIndex node) {
  Process& process = processes_[node];
  ColdValues& cold = *process.engine->cold();
  for (const auto& [family, key] : keys_) {
    if (!cold_random_.percent(conditions_.cold_percent)) continue;
    if (conditions_.has_pages && cold.page(key)) probe<"value became paged">();
    if (!cold.chill(key)) continue;
    probe<"value left memory">();
    note(key, "node " + std::to_string(node) + " has its value on disk");
  }
  if (conditions_.has_pages) DYNO_CHECK(cold.page_out(cold_random_.between(1, 5000)).empty());
  if (cold_random_.percent(5)) {
    probe<"memory was full">();
    cold.set_full(true);
    on(node, cold_random_.below(100 * kMs), [this, node] {
      processes_[node].engine->cold()->set_full(false);
      disk_moved(node);
    });
  }
  on(node, cold_random_.between(5, 300) * kMs, [this, node] { cool(node); });
}

// Brings back the values that state machines and commands wait for, each after a random delay.
void World::fetch(NodeIndex node) {
  ColdValues* cold = processes_[node].engine->cold();
  if (cold == nullptr) return;
  for (ColdValues::Name& name : cold->take_wanted()) {
    int64_t delay_us =
        cold_random_.percent(95) ? cold_random_.between(50, 3000) : cold_random_.below(800 * kMs);
    on(node, delay_us, [this, node, name = std::move(name)] {
      processes_[node].engine->cold()->bring_back(name);
      disk_moved(node);
    });
  }
}

void World::disk_moved(NodeIndex node) {
  Process& process = processes_[node];
  uint64_t life = process.life;
  for (auto& run : std::exchange(process.parked, {})) {
    if (process.life == life) run();
  }
  std::vector<std::pair<uint64_t, bool>> held;
  for (const auto& [id, connection] : connections_) {
    bool mine = connection.to == node && connection.to_life == life && connection.to_lane >= 0;
    if (mine && process.lanes[static_cast<size_t>(connection.to_lane)]->is_held_accepted(id)) {
      held.emplace_back(id, true);
    }
    mine = connection.from == node && connection.from_life == life;
    if (mine && process.lanes[connection.lane]->is_held(connection.to))
      held.emplace_back(id, false);
  }
  for (const auto& [id, there] : held) {
    if (process.life == life) deliver(id, there, {});
  }
}

void World::run_command(NodeIndex node, uint16_t lane, const Outbox::Run& run, uint32_t epoch) {
  check_epoch_of_run(node, epoch);
  std::vector<Frame> frames;
  Process& process = processes_[node];
  if (has_lies && is_made_up(run)) return process.lanes[lane]->ran(now_of(node), run.run, {});
  if (lock_hosts_ && lock_hosts_->take_run(node, lane, run)) return;
  if (routed_ && !parse_uint64(run.context)) return routed_->at(node).run(lane, run);
  const uint64_t id = std::stoull(run.context);
  if (ledger_.ops.at(id).blocks())
    prepare_wait(node, id, run.leader_states != nullptr, run.request_id);
  CommitWait commit_wait;
  commit_wait.begin(run.leader_states, run.request_id);
  auto reply = run_op(node, id, run.command, &commit_wait, &frames);
  if (begin_wait(node, id, {lane, run.run, run.link})) return;
  if (reply) {
    const LogPosition logged = frames.empty() ? 0 : process.disk.end();
    process.lanes[lane]->ran(
        now_of(node), run.run,
        {std::move(*reply), std::move(frames), logged, std::move(commit_wait)});
  } else {
    process.parked.push_back([this, node, lane, run, epoch] {
      run_command(node, lane, run, epoch);
      settle(node, lane);
    });
  }
}

std::optional<std::string> World::run_op(NodeIndex node, uint64_t id, const std::string& command,
                                         CommitWait* commit_wait, std::vector<Frame>* frames) {
  Process& process = processes_[node];
  process.engine->set_time(now_of(node).unix_ms);
  Op& op = ledger_.ops.at(id);
  op.dc = topology_.node(node).dc_index;
  if (op.dc != topology_.node(op.node).dc_index) {
    if (!conditions_.fails_over && !has_operators())
      fail("request " + std::to_string(id) + " left its data center");
    op.write ? probe<"write run in another data center">()
             : probe<"read run in another data center">();
  }
  op.had_replicas = process.topology->dcs()[op.dc].racks.size() > 1;
  // A deposed leader may run a command, whose reply is never sent.
  if (has_operators() && commit_wait->leader_states() == nullptr) check_runner(node, op);
  if (!op.write || !op.must_see.empty()) op.unseen[node] = unseen(node, op);
  const HeldKey before = op.amount != 0 ? process.engine->held(op.keys.front()) : HeldKey();
  const int64_t run = running_ = ++runs_;
  std::optional<std::string> reply = process.engine->run(command, commit_wait);
  running_ = 0;
  *frames = process.engine->take_written();
  process.last_served = 0;
  if (!reply) {
    DYNO_CHECK(frames->empty());
    probe<"command waited for values">();
    fetch(node);
    return reply;
  }
  note(op.keys.front(),
       "node " + std::to_string(node) + " runs request " + std::to_string(id) + ": " + *reply);
  if (op.is_quorum()) op.moments.push_back({run, run, op.dc, *reply});
  if (op.write && ++op.runs > 1 && !op.may_run_again) {
    fail("request " + std::to_string(id) + " has run twice", op.keys.front());
  }
  op.may_run_again = commit_wait->leader_states() != nullptr;
  record(node, op, before, *frames, commit_wait->leader_states(), run);
  return reply;
}

void World::record(NodeIndex node, const Op& op, const HeldKey& before,
                   std::span<const Frame> frames, const SharedLeaderStates& leader_states,
                   int64_t run) {
  Process& process = processes_[node];
  for (const Frame& frame : frames) {
    note_frame(node, "wrote", frame.bytes);
    // The frames of a transaction's slots may be joined.
    std::string_view rest = frame.bytes;
    for (size_t i = 0; !rest.empty(); ++i) {
      const std::string part(take_frame(&rest));
      if (op.amount != 0) check_continued(node, op.keys.front(), before, part);
      WrittenFrame written{op.id,     node, process.incarnation, part,
                           op.amount, run,  process.disk.end(),  frame.is_in_log};
      if (!frame.is_in_log) {
        add_to_ledger(std::move(written));
        continue;
      }
      const SharedLeaderState& leader_state = *std::ranges::find(
          leader_states->all, leader_states->of(frame.tokens[i]), &SharedLeaderState::get);
      uncommitted_[part] = {std::move(written), leader_state, leader_state->last()};
      if (hunter_) hunter_->notice(Cue::kCommit, node);
    }
  }
}

void World::arm(NodeIndex node, uint16_t lane) {
  Process& process = processes_[node];
  int64_t wanted_us = process.lanes[lane]->next_timeout();
  int64_t& timer_us = process.timer_us[lane];
  // A timer that fires too early is harmless; one that fires late is not.
  if (wanted_us == kNever || (timer_us >= 0 && timer_us <= wanted_us)) return;
  timer_us = wanted_us;
  int64_t delay_us = std::max<int64_t>(wanted_us - now_of(node).mono_us, 10);
  on(node, delay_us, [this, node, lane, wanted_us] {
    Process& fired = processes_[node];
    // An earlier timer has replaced this one.
    if (fired.timer_us[lane] != wanted_us) return;
    fired.timer_us[lane] = -1;
    fired.engine->set_time(now_of(node).unix_ms);
    trace(5, node);
    fired.lanes[lane]->handle_timeout(now_of(node));
    settle(node, lane);
  });
}

void World::route(NodeIndex node, const Note& note) {
  constexpr int64_t kNoteDelayUs = 40;
  Process& process = processes_[node];
  const auto tell = [&](uint16_t lane) {
    on(node, kNoteDelayUs, [this, node, lane, note] {
      Lane& told = *processes_[node].lanes[lane];
      const uint32_t epoch = told.topology().epoch();
      told.handle_note(now_of(node), note);
      settle(node, lane);
      if (processes_[node].up && told.topology().epoch() != epoch) disk_moved(node);
    });
  };
  if (std::holds_alternative<ViewChanged>(note)) {
    tend(node, *std::get<ViewChanged>(note).view);
    for (uint16_t lane = 0; lane < process.lanes.size(); ++lane) tell(lane);
  } else if (const auto* clean = std::get_if<SlotsClean>(&note)) {
    auto lane = static_cast<uint16_t>(clean->lane % process.lanes.size());
    probe<"slots pulled that a stream had skipped">();
    this->note("", "node " + std::to_string(node) + " pulled what stream " +
                       std::to_string(clean->lane) + " of node " + std::to_string(clean->node) +
                       " had skipped");
    tell(lane);
  } else if (const auto* ended = std::get_if<EditEnded>(&note)) {
    ended->refusal.empty() ? probe<"edit agreed">() : probe<"edit refused">();
    this->note("", "an edit has ended at node " + std::to_string(node) + ": " + ended->refusal);
  } else if (const auto* moved = std::get_if<LogsMoved>(&note)) {
    probe<"lane waited for a log">();
    tell(moved->lane);
  } else {
    if (const auto* dirty = std::get_if<SlotsDirty>(&note)) {
      if (dirty->awaits_hints) probe<"hints outlived the process that they were for">();
      this->note("", "node " + std::to_string(node) + " hears that stream " +
                         std::to_string(dirty->lane) + " of node " + std::to_string(dirty->node) +
                         " skipped " + std::to_string(dirty->slots.size()) + " slots");
    }
    on(node, kNoteDelayUs, [this, node, note] {
      processes_[node].steward->handle_note(note);
      settle(node, 0);
    });
  }
}

// Collects tombstones and expires keys, in some of the slots at a time.
void World::tend(NodeIndex node, const View& view) {
  Process& process = processes_[node];
  horizon_ = std::max(horizon_, view.horizon);
  process.has_published |= view.published != 0;
  for (SlotIndex slot : slots_) {
    if (network_random_.percent(50)) process.engine->collect(slot, view.horizon);
  }
  process.lanes.front()->publish(process.engine->take_written());
  bool has_timed = std::any_of(keys_.begin(), keys_.end(),
                               [](const auto& key) { return key.first == Family::kTimed; });
  if (has_timed && network_random_.percent(20)) {
    process.engine->expire(slots_);
    process.lanes.front()->publish(process.engine->take_written());
  }
  note_given_up(view);
  look_at_recovery(node);
  std::vector<NodeState> states;
  for (const View::NodeView& seen : view.nodes) states.push_back(seen.state);
  if (states != process.states) {
    upset();
    std::string text = "node " + std::to_string(node) + " sees";
    for (NodeState state : states) text += " " + std::string(node_state_name(state));
    note({}, text);
  }
  process.states = std::move(states);
}

void World::collect_probes(const Process& process) {
  for (const auto& lane : process.lanes) {
    const CoordinatorCounts& counts = lane->coordinator().counts();
    probe<"request forwarded">(counts.forwarded);
    probe<"request failed over">(counts.failed_over);
    probe<"write queued">(counts.queued);
    probe<"read compared">(counts.compared);
    probe<"read merged a state">(counts.states_merged);
    probe<"state told in part">(counts.parts_merged);
    probe<"state awaited from the streams">(counts.awaited);
    probe<"state asked for again">(counts.asked_again);
    probe<"request refused">(counts.refused);
    probe<"request of unknown outcome">(counts.unknown);
    probe<"message waited for values">(lane->held_messages());
    const GatewayCounts& gateways = lane->gateway_counts();
    probe<"frame sent to a gateway">(gateways.frames);
    probe<"copies that it stood for">(gateways.copies);
    probe<"gateway left">(gateways.left);
  }
  if (!process.steward) return;
  probe<"election won">(process.steward->view()->leaders->elections);
  const AntiEntropyCounts& counts = process.steward->anti_entropy().counts();
  probe<"pull ended">(counts.pulls);
  probe<"pull given up">(counts.aborted);
  probe<"slot differed">(counts.slots_differed);
  probe<"key pulled">(counts.keys_pulled);
  probe<"late answer dropped">(counts.late_answers);
}

}  // namespace dyno::simulator
