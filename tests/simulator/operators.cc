// SPDX-License-Identifier: Apache-2.0
//
// Operators change the ring's members while clients are at work: nodes, racks and data centers join
// and leave, changes are aborted, and dead nodes are removed. Two act without knowing of each
// other.
//
// What must hold besides the other checks: an epoch has one document; running requests span two
// epochs at most; the owners of a key in a rack run it one after the other, each knowing the writes
// of the one before; stamps are unique; and in the end nodes have only their own keys.
#include <algorithm>
#include <string>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/change/layout.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr size_t kLiveNodesMax = 9;

size_t count_active(const RingDocument& document, RackNumber rack) {
  return static_cast<size_t>(std::ranges::count_if(document.members, [rack](const auto& member) {
    return member.rack == rack && member.role == Role::kActive;
  }));
}

}  // namespace

// --- Epochs -------------------------------------------------------------------------------------

SharedTopology World::install(NodeIndex node, const SharedDocument& document) {
  upset();
  SharedTopology& known = epochs_[document->epoch];
  if (known != nullptr && known->hash() != document->hash()) {
    fail("epoch " + std::to_string(document->epoch) + " has two documents");
    return std::make_shared<const Topology>(document);
  }
  const bool is_new = known == nullptr;
  if (is_new) known = std::make_shared<const Topology>(document);
  processes_[node].topology = known.get();
  note("", "node " + std::to_string(node) + " installs epoch " + std::to_string(document->epoch));
  if (is_new) note_epoch(node, *known);
  return known;
}

void World::note_epoch(NodeIndex proposer, const Topology& topology) {
  const ChangePhase before = topology_.phase();
  topology_ = topology;
  const RingDocument& document = topology.document();
  if (document.phase != before) {
    const bool goes_on = document.phase == ChangePhase::kStable ? before == ChangePhase::kSwitch
                                                                : !document.is_aborting;
    tally(std::string(goes_on ? "change: " : "change aborted: ") + std::string(phase_name(before)) +
          " to " + std::string(phase_name(document.phase)));
  }
  std::string text = "it is " + std::string(phase_name(document.phase)) + ", with";
  for (NodeIndex node = 0; node < document.members.size(); ++node) {
    text += " " + std::to_string(node) + ":role" +
            std::to_string(static_cast<int>(document.members[node].role)) + ":rack" +
            std::to_string(document.members[node].rack) + ":" + topology.owned_percent(node);
  }
  note("", text);
  DYNO_CHECK(document.members.size() <= processes_.capacity());
  while (processes_.size() < document.members.size()) {
    const auto node = static_cast<NodeIndex>(processes_.size());
    Process& process = processes_.emplace_back();
    process.address = topology.node(node).address;
    process.topology = &topology;
    process.wall_offset_ms = operator_random_.between(-40, 40);
    at(operator_random_.between(1, 300) * kMs, [this, node] {
      if (!processes_[node].up) start(node);
    });
  }
  for (NodeIndex node = 0; node < node_count(); ++node) {
    const bool is_removed = topology.member(node).role == Role::kDead;
    if (is_removed && processes_[node].lost.empty()) note_lost(node, topology.node(node).held);
  }
  if (document.phase == before) return;
  if (scene_ == Scene::kChanges) disturb_phase(proposer);
  if (scene_ == Scene::kLaggards) hold_back(proposer);
}

// Some nodes learn of the phase late, and go on in the one before. Meanwhile their writes reach
// only some of the others.
void World::hold_back(NodeIndex proposer) {
  for (NodeIndex node = 0; node < processes_.size() && !calm_; ++node) {
    if (node == proposer || !operator_random_.percent(40)) continue;
    probe<"scene: a node learns of an epoch late">();
    const int64_t late_us = operator_random_.between(100, 450) * kMs;
    for (const auto& [id, connection] : connections_) {
      if (connection.from != node || !connection.there.open || !connection.back.open) continue;
      if (connection.lane == 0) {
        if (!connection.back.clogged) clog(id, false, late_us);
      } else if (!connection.there.clogged && operator_random_.percent(50)) {
        clog(id, true, late_us + operator_random_.below(800 * kMs));
      }
    }
  }
}

// Faults that fall into the moment when a phase begins, which random ones would seldom meet.
void World::disturb_phase(NodeIndex proposer) {
  if (calm_ || !operator_random_.percent(conditions_.phase_fault_percent)) return;
  const auto node = static_cast<NodeIndex>(operator_random_.below(std::ssize(processes_)));
  const int64_t dice = operator_random_.below(100);
  const int64_t after_us =
      operator_random_.below(operator_random_.percent(50) ? 3 * kMs : 300 * kMs);
  if (dice < 15 && !conditions_.unsafe_crashes && may_remove(proposer) && is_whole()) {
    // Nobody else learns what was chosen.
    probe<"fault: proposer died with its document">();
    for (const auto& [id, connection] : connections_) {
      if (connection.from == proposer) clog(id, true, kSecond);
      if (connection.to == proposer) clog(id, false, kSecond);
    }
    return at(0, [this, proposer] { kill_for_good(proposer); });
  }
  at(after_us, [this, node, dice] {
    if (calm_ || !processes_[node].up || processes_[node].paused) return;
    const bool is_recovering = std::ranges::any_of(processes_, [](const Process& process) {
      return !process.has_ended && (!process.up || !process.steward->bootstrap().is_filled());
    });
    if (is_recovering) return;
    if (dice < 30) return crash_one(node);
    if (dice < 40) return pause(node, operator_random_.between(100, 3000) * kMs);
    if (dice < 50) return isolate(node, operator_random_.between(300, 4000) * kMs);
    if (dice < 60) return ask_for({.aborts = true});
    for (const auto& [id, connection] : connections_) {
      const bool is_open = connection.there.open && connection.back.open;
      if (!is_open || connection.from != node || connection.there.clogged) continue;
      if (operator_random_.percent(40)) clog(id, true, operator_random_.between(50, 2500) * kMs);
    }
  });
}

// The document is lost with the disk. The node gets it from a contact, or a founder starts from its
// list of seeds.
void World::lose_document(NodeIndex node) {
  const bool is_founder = node < epochs_.at(0)->nodes().size();
  // Its seeds may all have left, so the others must be able to find it.
  const bool is_safe = !conditions_.unsafe_crashes && conditions_.move_percent == 0;
  if (!is_founder || !is_safe || !operator_random_.percent(30)) return;
  probe<"founder started from its seeds">();
  processes_[node].topology = epochs_.at(0).get();
}

// --- Operators ----------------------------------------------------------------------------------

NodeIndex World::draw_contact() {
  std::vector<NodeIndex> nodes;
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (processes_[node].up && !processes_[node].paused && !topology_.is_gone(node)) {
      nodes.push_back(node);
    }
  }
  return nodes.empty() ? kNoNode
                       : nodes[static_cast<size_t>(operator_random_.below(std::ssize(nodes)))];
}

void World::ask_for(const MemberEdit& edit) {
  const NodeIndex node = draw_contact();
  if (node == kNoNode) return;
  processes_[node].steward->submit(now_of(node), 0, edit);
  settle(node, 0);
}

// As a process with ring.join does, but it gives up in the end.
void World::apply_to_join(const Applicant& applicant, int tries) {
  if (calm_ || tries == 0 || topology_.document().find_member(applicant.name) != kNoNode) return;
  if (const NodeIndex node = draw_contact(); node != kNoNode) {
    const JoinAnswer answer = processes_[node].steward->answer_join({.applicant = applicant});
    if (answer.result == JoinAnswer::Result::kRefused) fail("a join is refused: " + answer.reason);
    settle(node, 0);
  }
  at(200 * kMs, [=, this] { apply_to_join(applicant, tries - 1); });
}

std::string World::start_joining(const std::string& dc, const std::string& rack) {
  constexpr int kTries = 25;
  const auto port = static_cast<uint16_t>(100 + applicants_++);
  Applicant applicant{"joiner" + std::to_string(port), dc, rack, "host", port};
  apply_to_join(applicant, kTries);
  return applicant.name;
}

void World::add_racks(const std::string& dc, int64_t racks) {
  std::vector<std::string> names;
  for (int64_t i = 0; i < racks; ++i) {
    const std::string rack = "n" + std::to_string(applicants_);
    for (int64_t left = operator_random_.between(1, racks == 1 ? 2 : 1); left > 0; --left) {
      names.push_back(start_joining(dc, rack));
    }
  }
  at(operator_random_.between(1000, 3000) * kMs, [this, names] {
    MemberEdit edit;
    for (const std::string& name : names)
      edit.add.push_back(topology_.document().find_member(name));
    if (!calm_ && !contains(edit.add, kNoNode)) ask_for(edit);
  });
}

// A data center keeps two racks, so that the loss of a node's memory loses nothing.
bool World::may_drop_racks() const {
  const RingDocument& document = topology_.document();
  return now_us_ >= drops_racks_from_us_ && document.phase == ChangePhase::kStable &&
         target_layout(document) == document.layout();
}

void World::drop_racks(const std::vector<RackNumber>& racks) {
  drops_racks_from_us_ = now_us_ + Petitions::kPatienceUs + kSecond;
  MemberEdit edit{.may_drop_racks = true};
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    if (contains(racks, topology_.node(node).rack_number)) edit.leave.push_back(node);
  }
  ask_for(edit);
}

bool World::may_remove(NodeIndex node) const {
  const Topology::Node& own = topology_.node(node);
  if (topology_.member(node).role != Role::kActive) return false;
  if (!own.ranges.empty() && topology_.dcs()[own.dc_index].racks.size() < 2) return false;
  const auto stays = [&](NodeIndex other) {
    return other != node && topology_.member(other).role == Role::kActive;
  };
  return std::ranges::any_of(topology_.rack(own.rack_number).nodes, stays) &&
         topology_.document().runs(node) == !own.ranges.empty() && now_us_ >= drops_racks_from_us_;
}

void World::kill_for_good(NodeIndex node) {
  Process& process = processes_[node];
  if (process.up) crash(node);
  process.has_ended = true;
  ++process.incarnation;
  remove(node, /*is_forced=*/true);
}

void World::remove(NodeIndex node, bool is_forced) {
  if (topology_.is_gone(node) || (!is_forced && blocked_.empty())) return;
  drops_racks_from_us_ = now_us_ + Petitions::kPatienceUs + kSecond;
  ask_for({.remove = {node}, .may_drop_racks = is_forced, .is_forced = is_forced});
  at(operator_random_.between(300, 1500) * kMs, [=, this] { remove(node, is_forced); });
}

void World::lose_node(NodeIndex node) {
  if (operator_random_.percent(70)) {
    probe<"operator: removes a dead node">();
    return kill_for_good(node);
  }
  probe<"operator: removes a node that is cut off">();
  isolate(node, operator_random_.between(2000, 6000) * kMs);
  at(kSecond, [this, node] { remove(node, /*is_forced=*/false); });
}

// Nodes that have left, or have heard that they were removed, are stopped.
void World::stop_former_members() {
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    Process& process = processes_[node];
    if (process.has_ended) continue;
    const bool has_left = topology_.member(node).role == Role::kLeft &&
                          process.topology->epoch() != 0 && !process.topology->is_listed(node);
    const bool knows = calm_ || !process.up || process.topology->is_gone(node);
    if (!has_left && !(topology_.is_gone(node) && knows)) continue;
    has_left ? probe<"node left and was stopped">() : probe<"removed node was stopped">();
    if (has_left) drained_.insert({node, process.incarnation});
    if (process.up) crash(node);
    process.has_ended = true;
    if (!has_left) ++process.incarnation;
  }
}

void World::operate() {
  at(operator_random_.between(500, 6000) * kMs, [this] { operate(); });
  stop_former_members();
  if (calm_ || !(has_been_whole_ = has_been_whole_ || is_whole())) return;
  const auto draw = [this](const auto& all) {
    return all[static_cast<size_t>(operator_random_.below(std::ssize(all)))];
  };
  const Topology::Rack rack = draw(topology_.racks());
  const Topology::DataCenter dc = topology_.dcs()[rack.dc_index];
  const auto live = std::ranges::count(processes_, false, &Process::has_ended);
  const bool has_room = static_cast<size_t>(live) < kLiveNodesMax &&
                        applicants_ + 3 + epochs_.at(0)->nodes().size() <= processes_.capacity();
  const int64_t dice = operator_random_.below(100);
  if (dice < 30 && has_room) {
    probe<"operator: starts nodes">();
    const bool grows_all = dc.racks.size() <= 3 && operator_random_.percent(40);
    for (const RackNumber each : grows_all ? dc.racks : std::vector{rack.number}) {
      (void)start_joining(dc.name, topology_.rack(each).name);
    }
  } else if (dice < 50 && count_active(topology_.document(), rack.number) > 1) {
    probe<"operator: a node is to leave">();
    ask_for({.leave = {draw(rack.nodes)}});
  } else if (dice >= 50 && dice < 58 && has_room && dc.racks.size() < 5) {
    probe<"operator: adds a rack">();
    add_racks(dc.name, 1);
  } else if (dice >= 58 && dice < 64 && has_room && topology_.dcs().size() < 3) {
    probe<"operator: adds a data center">();
    add_racks("new" + std::to_string(applicants_), 2);
  } else if (dice >= 64 && dice < 70) {
    probe<"operator: rebalances">();
    ask_for({.rebalance = {rack.number}});
  } else if (dice >= 70 && dice < 76) {
    probe<"operator: aborts">();
    ask_for({.aborts = true});
  } else {
    shrink(/*tries=*/20);
  }
}

// These need a moment at which the ring is idle, or whole.
void World::shrink(int tries) {
  if (calm_ || tries == 0) return;
  const auto node = static_cast<NodeIndex>(operator_random_.below(std::ssize(processes_)));
  const RackNumber rack = topology_.node(node).rack_number;
  const std::vector<RackNumber> racks = topology_.dcs()[topology_.node(node).dc_index].racks;
  const bool has_faults = scene_ != Scene::kCalmChanges;
  const int64_t dice = operator_random_.below(100);
  if (dice < 10 && may_drop_racks() && racks.size() > (has_faults ? 2 : 1)) {
    probe<"operator: drops a rack">();
    return drop_racks({rack});
  }
  if (dice < 50 && may_drop_racks() && racks.size() < topology_.racks().size()) {
    probe<"operator: drops a data center">();
    return drop_racks(racks);
  }
  if (dice >= 50 && has_faults && is_whole() && may_remove(node)) return lose_node(node);
  at(200 * kMs, [this, tries] { shrink(tries - 1); });
}

// --- Checks -------------------------------------------------------------------------------------

void World::check_epoch_of_run(NodeIndex node, uint32_t epoch) {
  if (topology_.epoch() <= epoch + 1 || topology_.is_gone(node)) return;
  fail("node " + std::to_string(node) + " runs a request of epoch " + std::to_string(epoch) +
       " in epoch " + std::to_string(topology_.epoch()));
}

// The node is about to run the request.
void World::check_runner(NodeIndex node, const Op& op) {
  const std::string& key = op.keys.front();
  const auto history = ledger_.keys.find(key);
  if (topology_.is_gone(node) || !is_judged(key) || history == ledger_.keys.end()) return;
  const RackNumber rack = topology_.node(node).rack_number;
  const std::vector<Write>& writes = history->second.writes;
  // A rack's earlier writes are known whenever its last one is, but for other lanes.
  constexpr int kLatest = 8;
  int seen = 0;
  for (auto write = writes.rbegin(); write != writes.rend() && seen < kLatest; ++write) {
    const WrittenFrame& frame = ledger_.frames[write->frame];
    if (topology_.node(frame.origin).rack_number != rack) continue;
    ++seen;
    if (frame.origin == node || !is_alive(frame)) continue;
    // A process that has lost its memory since is filled only with what has reached other nodes.
    if (ledger_.ops.at(frame.op).began_us <= processes_[node].started_us &&
        processes_[node].life > 1) {
      continue;
    }
    probe<"new owner knew the former one's write">();
    const HeldKey held = processes_[node].engine->held(key);
    if (ledger_.is_known(key, held, *write, horizon_) || came_back_late(key, held, *write))
      continue;
    return fail("node " + std::to_string(node) + " runs " + key + " without the write " +
                    std::to_string(write->stamp) + " of node " + std::to_string(frame.origin) +
                    " of its rack",
                key);
  }
}

bool World::has_changed_members(std::string* why) const {
  const RingDocument& document = topology_.document();
  if (document.phase != ChangePhase::kStable || target_layout(document) != document.layout()) {
    *why = "the change has not ended in epoch " + std::to_string(document.epoch) + ", " +
           std::string(phase_name(document.phase));
    return false;
  }
  for (NodeIndex node = 0; node < processes_.size(); ++node) {
    const Process& process = processes_[node];
    const std::string who = "node " + std::to_string(node);
    if (process.has_ended && document.votes(node)) *why = who + " is not removed";
    if (!process.has_ended && !topology_.is_listed(node)) *why = who + " is not stopped";
    if (!process.up) continue;
    if (process.topology->epoch() != document.epoch) *why = who + " has an earlier epoch";
    for (const auto& [key, history] : ledger_.keys) {
      if (topology_.holds(node, token_of(key, NodeEngine::kHashSeed))) continue;
      if (process.engine->version_of(key) != Version{}) *why = who + " still has " + key;
    }
  }
  return why->empty();
}

}  // namespace dyno::simulator
