// SPDX-License-Identifier: Apache-2.0
//
// Faults that aim at leaders, and what those write and answer. A write enters the ledger when it is
// committed, so the checks find any other that is still there at the end. Replies are held as
// src/routing/requests/held_replies.h does. A checker judges the history of the scene `leaders`.
#include <algorithm>

#include "engine/replica/delta/delta.h"
#include "src/peers/serving/request_text.h"
#include "tests/linearizability/checker.h"
#include "tests/linearizability/model.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

// A key that is written at several levels is only promised to converge.
bool World::is_led(const std::string& key) const {
  if (is_orderly() || key == kSceneKey) return false;
  const bool has_only_quorums = is_about_locks() || scene_ == Scene::kCrossedWrites ||
                                scene_ == Scene::kContention || scene_ == Scene::kLeaders;
  const std::string_view name = std::string_view(key).substr(0, key.find('}'));
  return has_only_quorums || (token_of(name, seed_) >> 8) % 100 < led_percent;
}

void World::trouble_leader(NodeIndex member) {
  if (!may_lose(member)) return;
  const Leaders& leaders = *processes_[member].steward->view()->leaders;
  const size_t index = leaders.groups->find(0, topology_.node(member).ranges.front().first);
  const NodeIndex leader = leaders.by_group[index].node;
  if (leader == kNoNode) return;
  std::vector<NodeIndex> followers = leaders.groups->all()[index].members;
  std::erase(followers, leader);
  std::rotate(followers.begin(), followers.begin() + fault_random_.below(std::ssize(followers)),
              followers.end());
  const int64_t for_us = fault_random_.between(300, 2500) * kMs;
  Links links;
  switch (fault_random_.below(8)) {
    case 0:
      probe<"scene: leader cut off">();
      return isolate(leader, for_us);
    case 1:
      probe<"scene: leader stopped beyond its lease">();
      return pause(leader, for_us);
    case 2:
      probe<"scene: leader crashed">();
      return crash_one(leader);
    case 3: {
      probe<"scene: leader cut off in one direction">();
      const bool is_heard = fault_random_.percent(50);
      for (const NodeIndex node : followers) {
        links.push_back(is_heard ? std::pair(node, leader) : std::pair(leader, node));
      }
      return cut_links(links, for_us);
    }
    case 4:
      probe<"scene: leader cut off from one follower">();
      return cut_links({{leader, followers.front()}, {followers.front(), leader}}, for_us);
    case 5:
      probe<"scene: leader asked for repair while it reaches nobody">();
      for (const NodeIndex node : followers) {
        bar(leader, node, for_us);
        on(node, fault_random_.between(20, 300) * kMs, [this, node] {
          processes_[node].steward->repair();
          settle(node, 0);
        });
      }
      return;
    case 6:
      // Its last writes are at one follower, which forgets them, and then meets only the others.
      probe<"scene: follower forgets beside an absent leader">();
      for (const NodeIndex node : std::span(followers).subspan(followers.size() / 2)) {
        links.insert(links.end(), {{leader, node}, {node, leader}});
      }
      cut_links(links, for_us + 3 * kSecond);
      return at(fault_random_.between(50, 250) * kMs, [=, this] {
        if (calm_) return;
        isolate(leader, for_us + 3 * kSecond);
        restart_after(followers.front(), 10 * kMs);
        processes_[followers.front()].disk.erase();
      });
    default:
      probe<"scene: clock of a leader set">();
      return set_clock(leader, fault_random_.between(-2000, 2000));
  }
}

void World::note_committed(std::string_view frames) {
  while (!frames.empty()) {
    const auto found = uncommitted_.find(take_frame(&frames));
    if (found == uncommitted_.end()) continue;
    WrittenFrame frame = std::move(uncommitted_.extract(found).mapped().frame);
    const auto earlier = ledger_.by_op.find(frame.op);
    // Too many faults may have hidden its first entry from the next leader.
    if (earlier != ledger_.by_op.end() && ledger_.ops.at(frame.op).began_us > void_before_us_ &&
        ledger_.frames[earlier->second.front()].run != frame.run) {
      const Op& op = ledger_.ops.at(frame.op);
      fail("request " + std::to_string(op.id) + " of node " + std::to_string(op.node) + " from " +
               std::to_string(op.began_us / kMs) + " ms was committed by node " +
               std::to_string(ledger_.frames[earlier->second.front()].origin) + " and by node " +
               std::to_string(frame.origin),
           op.keys.front());
    }
    ledger_.add(std::move(frame));
  }
}

void World::look_at_commits(NodeIndex node) {
  std::vector<std::pair<uint64_t, std::string>> committed;
  const auto leads = [](const Process& process) {
    return process.up &&
           process.steward->consensus().describe().find(": leads") != std::string::npos;
  };
  std::erase_if(uncommitted_, [&](const auto& each) {
    const auto& [frame, tenure, index] = each.second;
    if (frame.origin != node) return false;
    if (tenure->is_committed(index)) committed.emplace_back(index, frame.bytes);
    // Its node may still get it from another one, if it is in doubt.
    const bool is_lost = tenure->is_lost(index) && !tenure->is_doubtful();
    if (is_lost) probe<"write undone">();
    if (is_lost && std::ranges::none_of(processes_, leads)) {
      processes_[node].has_undone_alone_us = now_us_;
    }
    return is_lost;
  });
  std::ranges::sort(committed);
  for (const auto& [index, bytes] : committed) note_committed(bytes);
}

void World::hold_reply(NodeIndex node, HeldReply held, int64_t for_us) {
  held.receipt.empty() ? probe<"read under a lease">() : probe<"reply held">();
  on(node, for_us, [this, node, id = held.op] {
    std::vector<HeldReply>& all = processes_[node].held;
    const auto late = std::ranges::find(all, id, &HeldReply::op);
    if (late == all.end()) return;
    const bool has_written = late->receipt.has_written();
    all.erase(late);
    has_written ? answered(id, Outcome::kUnknown, std::string(kUnknownOutcomeError))
                : answered(id, Outcome::kNotApplied, std::string(kNoLeaderError));
  });
  processes_[node].held.push_back(std::move(held));
}

void World::release_replies(NodeIndex node, uint16_t lane) {
  Process& process = processes_[node];
  std::erase_if(process.held, [&](const HeldReply& held) {
    if (held.lane != lane) return false;
    process.logs->await(lane);
    switch (held.receipt.fate()) {
      case Receipt::Fate::kPending:
        return false;
      case Receipt::Fate::kConfirmed:
        answered(held.op, Outcome::kDone, held.reply);
        break;
      case Receipt::Fate::kVoid:
        answered(held.op, Outcome::kNotApplied, std::string(kNoLeaderError));
        break;
      case Receipt::Fate::kUnknown:
        answered(held.op, Outcome::kUnknown, std::string(kUnknownOutcomeError));
        break;
    }
    return true;
  });
}

void World::check_linearizable() {
  namespace judged = linearizability;
  if (void_before_us_ >= 0 || late_from_ != 0) return probe<"history with too many faults">();
  judged::History history;
  judged::History last_runs;
  std::set<std::string> unmodelled;
  std::map<std::string, std::set<int64_t>> leased_us;
  for (const auto& [id, op] : ledger_.ops) {
    if (op.is_leased && op.done) leased_us[op.keys.front()].insert(op.ended_us);
  }
  for (const auto& [id, op] : ledger_.ops) {
    if (!is_linearizable(op)) continue;
    judged::Operation each{.key = op.keys.front()};
    for_each_request(op.command,
                     [&](Args args) { each.commands.emplace_back(args.begin(), args.end()); });
    if (op.keys.size() > 1 || !std::ranges::all_of(each.commands, judged::is_modelled)) {
      if (op.write) unmodelled.insert(op.keys.begin(), op.keys.end());
      continue;
    }
    // No reply may show a write that was not committed. A pop's is among those of the push.
    if (!op.done && (op.refused || !(op.blocks() || ledger_.by_op.contains(id)))) continue;
    // Clients do not wait for each other, so too many overlap for a search. If the history is
    // linearizable with each operation narrowed to when it ran, it is so without that.
    auto moments = op.moments;
    std::erase_if(moments, [&op = op](const auto& moment) {
      return op.done && (moment.first > op.ended_us || (!op.blocks() && moment.second != op.reply));
    });
    if (moments.empty()) {
      if (op.done) fail("request " + std::to_string(id) + " has the reply of no run");
      continue;
    }
    each.begin = (op.blocks() ? moments.back() : moments.front()).first;
    each.end = moments.back().first;
    // A follower's read may come before it until it is committed.
    const std::set<int64_t>& reads_us = leased_us[each.key];
    const auto later = reads_us.upper_bound(op.done ? op.ended_us : each.end + kSecond);
    if (later != reads_us.begin()) each.end = std::max(each.end, *std::prev(later));
    each.reply = op.reply;
    each.outcome = op.done ? judged::Outcome::kDone : judged::Outcome::kUnknown;
    judged::Operation& last = last_runs.emplace_back(history.emplace_back(std::move(each)));
    if (op.write && op.done) last.begin = moments.back().first;
    // After a pause, hundreds run in one microsecond.
    constexpr int64_t kSteps = 1 << 20;
    const bool is_instant = last.begin == last.end && !op.blocks();
    last.begin = last.begin * kSteps + (is_instant ? op.last_run % kSteps : 0);
    last.end = is_instant ? last.begin : (last.end + 1) * kSteps - 1;
  }
  const auto is_unmodelled = [&](const auto& each) { return unmodelled.contains(each.key); };
  std::erase_if(history, is_unmodelled);
  std::erase_if(last_runs, is_unmodelled);
  probe<"operation judged for linearizability">(history.size());
  // Mostly the last run of a write is the one that counts, which leaves far less to search.
  if (judged::judge(last_runs).kind == judged::Verdict::Kind::kLinearizable) return;
  const judged::Verdict verdict = judged::judge(history);
  if (verdict.kind != judged::Verdict::Kind::kLinearizable) {
    fail("not shown to be linearizable: " + verdict.explanation);
  }
}

// Two faults: one follower has lost its data, and the others have yet to catch up.
void World::note_abort(NodeIndex leader, Token token) {
  const Topology& topology = *processes_[leader].topology;
  bool has_loss = false;
  for (const RackNumber rack : topology.dcs()[topology.node(leader).dc_index].racks) {
    const NodeIndex node = topology.owner(rack, token);
    if (node == leader) continue;
    const Process& follower = processes_[node];
    if (follower.up ? follower.steward->consensus().is_sound() : !follower.disk.is_empty()) return;
    has_loss |= !follower.up;
  }
  if (!has_loss) return;
  probe<"transaction undone without a whole follower">();
  has_aborted_alone_ = true;
}

bool World::are_logs_sound(NodeIndex except) const {
  for (NodeIndex node = 0; node < node_count(); ++node) {
    const Process& process = processes_[node];
    if (node != except && process.up && is_member(node) && !process.steward->consensus().is_sound())
      return false;
  }
  return true;
}

}  // namespace dyno::simulator
