// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/hunter.h"

#include <algorithm>
#include <array>
#include <string>

#include "protocol/contains.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr std::array kCueNames = {"an election", "a take-over", "a commit", "an undo",
                                  "a catch-up"};
// Longer than an election after the longest blow.
constexpr int64_t kCuePatienceUs = 3 * kSecond;

}  // namespace

Hunter::Style Hunter::draw_style() {
  static constexpr std::array kBlows = {Blow::kCutOneWay, Blow::kCutOneLink, Blow::kPause,
                                        Blow::kRestart,   Blow::kCrash,      Blow::kKillAll};
  Style style;
  style.cue = static_cast<Cue>(random_.below(kCueNames.size()));
  style.victim = static_cast<Victim>(random_.below(3));
  if (random_.percent(50)) style.blow = kBlows[static_cast<size_t>(random_.below(kBlows.size()))];
  style.moves_cut = random_.percent(75);
  return style;
}

void Hunter::begin() {
  if (world_.calm_) return;
  std::vector<std::string> keys;
  for (const auto& [family, key] : world_.keys_) {
    if (world_.is_led(key)) keys.push_back(key);
  }
  token_ =
      token_of(keys[static_cast<size_t>(random_.below(std::ssize(keys)))], NodeEngine::kHashSeed);
  dc_ = world_.topology_.serving_dc(static_cast<NodeIndex>(random_.below(world_.node_count())));
  style_ = draw_style();
  is_varied_ = random_.percent(30);
  blows_ = 0;
  blows_max_ = random_.between(2, 6);
  await(Cue::kCommit);
}

void Hunter::await(Cue cue) {
  awaited_ = cue;
  world_.at(kCuePatienceUs, [this, wait = ++waits_] {
    if (wait != waits_ || !std::exchange(awaited_, std::nullopt)) return;
    begin();
  });
}

void Hunter::rest() {
  world_.at(random_.between(kSecond, world_.conditions_.hunt_rest_us), [this] { begin(); });
}

void Hunter::look_at(NodeIndex node) {
  World::Process& process = world_.processes_[node];
  const Consensus& consensus = process.steward->consensus();
  const bool is_caught_up = consensus.is_settled();
  if (std::exchange(process.was_caught_up, is_caught_up) && !is_caught_up)
    notice(Cue::kCatchUp, node);
  const SharedLeaderStates& serving = process.steward->view()->leaders->serving;
  if (std::exchange(process.served, serving) != serving && serving->of(token_) != nullptr) {
    notice(Cue::kTakeOver, node);
  }
  const uint64_t proposals = process.steward->view()->leaders->proposals;
  if (std::exchange(process.proposals, proposals) < proposals) {
    world_.probe<"log: a suffix is proposed again">();
  }
  if (awaited_ == Cue::kElection && consensus.describe().find(": stands") != std::string::npos) {
    notice(Cue::kElection, node);
  }
}

void Hunter::notice(Cue cue, NodeIndex node) {
  if (awaited_ != cue || !contains(members(), node)) return;
  awaited_.reset();
  // Mostly within the next few messages.
  const int64_t trip_us = 2 * world_.conditions_.delay_us_min;
  const int64_t longest_us = random_.percent(80) ? random_.between(1, 6) * trip_us : 100 * kMs;
  world_.at(random_.below(longest_us), [this, cue, node] {
    if (world_.calm_) return;
    world_.tally(std::string("fault: during ") + kCueNames[static_cast<size_t>(cue)]);
    if (blows_ > 0) world_.probe<"fault: again before the group has recovered">();
    if (blows_ == 0 || style_.victim == Victim::kActor) {
      strike(node);
    } else {
      strike(style_.victim == Victim::kLeader ? leader_or(node) : member_beside(node));
    }
    if (is_varied_) style_ = draw_style();
    ++blows_ < blows_max_ ? await(style_.cue) : rest();
  });
}

std::vector<NodeIndex> Hunter::members() const {
  std::vector<NodeIndex> nodes;
  world_.topology_.visit_holders(token_, [&](NodeIndex node) {
    if (world_.topology_.node(node).dc_index == dc_) nodes.push_back(node);
  });
  return nodes;
}

NodeIndex Hunter::member_beside(NodeIndex node) {
  std::vector<NodeIndex> others = members();
  std::erase(others, node);
  return others.empty() ? node : others[static_cast<size_t>(random_.below(std::ssize(others)))];
}

// One that has been replaced may not know it.
NodeIndex Hunter::leader_or(NodeIndex node) const {
  uint64_t term = 0;
  for (const NodeIndex member : members()) {
    const World::Process& process = world_.processes_[member];
    const LeaderState* leader_state =
        process.up && process.served ? process.served->of(token_) : nullptr;
    if (leader_state == nullptr || leader_state->term() < term) continue;
    term = leader_state->term();
    node = member;
  }
  return node;
}

void Hunter::strike(NodeIndex victim) {
  const World::Process& process = world_.processes_[victim];
  if (style_.moves_cut) mend();
  if (!process.up) return;
  world_.note("", "node " + std::to_string(victim) + " is struck");
  const int64_t for_us = random_.between(600, 2000) * kMs;
  World::Links links = world_.links_out_of([victim](NodeIndex node) { return node == victim; });
  const bool has_disk = world_.conditions_.awaited() != Awaited::kNothing;
  switch (style_.blow) {
    case Blow::kCutOneLink:
      links = {{victim, member_beside(victim)}};
      [[fallthrough]];
    case Blow::kIsolate:
      for (const auto& [from, to] : World::Links(links)) links.emplace_back(to, from);
      return cut(std::move(links), for_us);
    case Blow::kCutOneWay:
      if (random_.percent(50)) {
        for (auto& [from, to] : links) std::swap(from, to);
      }
      return cut(std::move(links), for_us);
    case Blow::kPause:
      return process.paused ? void() : world_.pause(victim, for_us);
    case Blow::kKillAll:
      if (!has_disk) break;
      for (const NodeIndex node : members()) {
        if (world_.processes_[node].up) world_.restart_after(node, random_.between(10, 600) * kMs);
      }
      return;
    case Blow::kRestart:
      if (!has_disk) break;
      return world_.restart_after(victim, random_.between(10, 1000) * kMs);
    case Blow::kCrash:
      break;
  }
  world_.crash_one(victim);
}

void Hunter::cut(World::Links links, int64_t for_us) {
  for (const auto& [from, to] : links) world_.set_blocked(from, to, true);
  cut_ = links;
  world_.at(for_us, [this, links = std::move(links), number = ++cuts_] {
    if (number == cuts_) return mend();
    for (const auto& link : links) {
      if (!contains(cut_, link)) world_.set_blocked(link.first, link.second, false);
    }
  });
}

void Hunter::mend() {
  for (const auto& [from, to] : std::exchange(cut_, {})) world_.set_blocked(from, to, false);
}

}  // namespace dyno::simulator
