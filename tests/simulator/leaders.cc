// SPDX-License-Identifier: Apache-2.0
//
// Faults that aim at leaders, and what those write and answer. A write enters the ledger when it is
// committed, so the checks find any other that is still there at the end. Replies are held as
// src/routing/requests/held_replies.h does.
#include <algorithm>

#include "engine/replica/delta/delta.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

// Keys of one hash tag are written together.
Token dice_of(std::string_view key, uint64_t seed) {
  return token_of(key.substr(0, key.find('}')), seed);
}

}  // namespace

// A key that is written at several levels is only promised to converge.
bool World::is_led(const std::string& key) const {
  if (is_orderly() || key == kSceneKey) return false;
  const bool has_only_quorums = is_about_locks() || scene_ == Scene::kCrossedWrites ||
                                scene_ == Scene::kContention || scene_ == Scene::kLeaders;
  return has_only_quorums || key == kLedKey || (dice_of(key, seed_) >> 8) % 100 < led_percent;
}

// Without one, nothing orders the writes of different data centers.
bool World::has_home(const std::string& key) const {
  return is_led(key) && (key == kLedKey || dice_of(key, seed_) % 2 == 0);
}

void World::trouble_leader(NodeIndex member) {
  if (!processes_[member].up) return;
  const Leaders& leaders = *processes_[member].steward->view()->leaders;
  const size_t index = leaders.groups->find(0, topology_.node(member).ranges.front().first);
  const NodeIndex leader = leaders.by_group[index].node;
  if (leader == kNoNode || !processes_[leader].up || processes_[leader].paused) return;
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
        if (!processes_[node].up) continue;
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
        if (calm_ || !may_lose(followers.front())) return;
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
    const Op& op = ledger_.ops.at(frame.op);
    if (earlier != ledger_.by_op.end() &&
        ledger_.frames[earlier->second.front()].run != frame.run &&
        !(is_void(op) && exempt<"write committed twice: a majority had lost data">())) {
      fail("request " + std::to_string(op.id) + " of node " + std::to_string(op.node) + " from " +
               std::to_string(op.began_us / kMs) + " ms was committed by node " +
               std::to_string(ledger_.frames[earlier->second.front()].origin) + " and by node " +
               std::to_string(frame.origin),
           op.keys.front());
    }
    add_to_ledger(std::move(frame));
  }
}

void World::add_to_ledger(WrittenFrame frame) {
  if (frame.run != 0) ledger_.commits.try_emplace(frame.run, runs_);
  ledger_.add(std::move(frame));
}

void World::look_at_commits(NodeIndex node) {
  std::vector<std::pair<uint64_t, std::string>> committed;
  std::erase_if(uncommitted_, [&](const auto& each) {
    const auto& [frame, leader_state, index] = each.second;
    if (frame.origin != node) return false;
    if (leader_state->is_committed(index)) committed.emplace_back(index, frame.bytes);
    // Its node may still get it from another one, if it is in doubt.
    if (!leader_state->is_lost(index) || leader_state->is_doubtful()) return false;
    if (hunter_) hunter_->notice(Cue::kUndo, node);
    if (!leader_state->is_undone(index, index)) return false;
    probe<"write undone">();
    return true;
  });
  std::ranges::sort(committed);
  for (const auto& [index, bytes] : committed) note_committed(bytes);
}

void World::hold_reply(NodeIndex node, HeldReply held, int64_t for_us) {
  held.commit_wait.empty() ? probe<"read under a lease">() : probe<"reply held">();
  on(node, for_us, [this, node, id = held.op] {
    std::vector<HeldReply>& all = processes_[node].held;
    const auto late = std::ranges::find(all, id, &HeldReply::op);
    if (late == all.end()) return;
    const bool has_written = late->commit_wait.has_written();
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
    switch (held.commit_wait.outcome()) {
      case CommitWait::Outcome::kPending:
        return false;
      case CommitWait::Outcome::kConfirmed:
        answered(held.op, Outcome::kDone, held.reply);
        break;
      case CommitWait::Outcome::kVoid:
        answered(held.op, Outcome::kNotApplied, std::string(kNoLeaderError));
        break;
      case CommitWait::Outcome::kUnknown:
        answered(held.op, Outcome::kUnknown, std::string(kUnknownOutcomeError));
        break;
    }
    return true;
  });
}

bool World::are_logs_sound() const {
  for (NodeIndex node = 0; node < node_count(); ++node) {
    const Process& process = processes_[node];
    if (process.up && is_member(node) && !process.steward->consensus().is_sound()) return false;
  }
  return true;
}

}  // namespace dyno::simulator
