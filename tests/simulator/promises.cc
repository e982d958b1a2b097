// SPDX-License-Identifier: Apache-2.0
//
// What the faults have taken from each node, and what the ring still owes its clients after that.
// Faults and scenes only do their damage: whether it excuses anything is decided here.
#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "tests/simulator/world.h"

namespace dyno::simulator {

// Called when the fault that has ended the process is done with its disk.
void World::assess_crash(NodeIndex node) {
  Process& process = processes_[node];
  if (!std::exchange(process.has_just_crashed, false) || process.incarnation == 0) return;
  // A rack that is alone has no log, and shows writes before its disk has them.
  const bool has_log = topology_.dcs()[topology_.node(node).dc_index].racks.size() > 1;
  if (has_log && process.disk.has_all_of(process.incarnation)) {
    probe<"fault: restart with an intact disk">();
    process.kept[process.incarnation] = process.disk.size();
    return;
  }
  note_lost(node, {{0, std::numeric_limits<Token>::max()}});
}

void World::note_lost(NodeIndex node, const RangeSet& ranges) {
  Process& process = processes_[node];
  process.lost = united(process.lost, ranges);
  process.kept.clear();
  last_loss_us_ = now_us_;
  count_harms();
}

void World::note_passed_over(NodeIndex node) {
  if (!std::exchange(processes_[node].is_passed_over, true)) count_harms();
}

void World::count_harms() {
  Losses::Loss loss{now_us_, runs_, {}};
  for (NodeIndex node = 0; node < node_count(); ++node) {
    const Process& process = processes_[node];
    const Topology::Node& own = topology_.node(node);
    size_t quorum = topology_.dcs()[own.dc_index].quorum();
    // The layouts before and after a change may have different numbers of racks.
    if (topology_.phase() != ChangePhase::kStable) quorum = std::min<size_t>(quorum, 2);
    const RangeSet lost = intersected(own.held, process.lost);
    loss.harms.push_back({own.dc_index, quorum, lost, /*is_lost=*/true});
    if (process.is_passed_over)
      loss.harms.push_back({own.dc_index, quorum, without(own.held, lost)});
  }
  if (!losses_.add(std::move(loss))) return;
  probe<"fault: a majority has lost data">();
  note("", "a majority has lost data");
}

void World::look_at_recovery(NodeIndex node) {
  Process& process = processes_[node];
  if (!process.is_harmed() || !is_member(node) || !process.steward->consensus().is_sound()) return;
  if (!process.steward->bootstrap().is_filled() || process.steward->is_dropping()) return;
  process.lost.clear();
  process.is_passed_over = std::ranges::any_of(processes_, [node](const Process& other) {
    if (!other.up) return false;
    const std::vector<View::NodeView>& seen = other.steward->view()->nodes;
    return node < seen.size() && !seen[node].is_awaited;
  });
}

bool World::may_lose(NodeIndex node) const {
  const Topology::Node& own = topology_.node(node);
  // The ring's document has a majority of its own.
  if (has_operators() && !(is_whole() && are_logs_sound())) return false;
  const auto harmed = std::ranges::count_if(own.sharers, [&](NodeIndex peer) {
    const Process& other = processes_[peer];
    return topology_.same_dc(node, peer) && (other.is_harmed() || other.has_just_crashed);
  });
  return std::cmp_less(harmed + 1, topology_.dcs()[own.dc_index].quorum());
}

const Losses::Loss* World::loss_of(const std::string& key, std::optional<uint16_t> dc,
                                   int64_t from_us) const {
  if (losses_.empty()) return nullptr;
  return losses_.first(token_of(key, NodeEngine::kHashSeed), dc, from_us);
}

bool World::is_on_disk(NodeIndex node, uint32_t incarnation, LogPosition position) const {
  const auto kept = processes_[node].kept.find(incarnation);
  return is_member(node) && kept != processes_[node].kept.end() && position <= kept->second;
}

bool World::is_alive(const WrittenFrame& frame) const {
  const Process& origin = processes_[frame.origin];
  // Its node may have handed the key over, to nodes that have all lost it.
  return origin.up && origin.incarnation == frame.incarnation && is_member(frame.origin) &&
         !(has_operators() && is_void(ledger_.ops.at(frame.op)));
}

bool World::must_survive(const WrittenFrame& frame) const {
  if (is_alive(frame)) return true;
  const Op& op = ledger_.ops.at(frame.op);
  const bool has_quorum = op.done && op.is_quorum() && op.had_replicas;
  if (is_void(op)) return has_quorum && op.ended_us < restored_before_us_;
  return has_quorum || drained_.contains({frame.origin, frame.incarnation}) ||
         is_on_disk(frame.origin, frame.incarnation, frame.position);
}

bool World::excuses_loss(const WrittenFrame& frame) {
  if (must_survive(frame)) return false;
  return is_void(ledger_.ops.at(frame.op))
             ? exempt<"write lost: a majority had lost data">()
             : exempt<"write lost with its process: no quorum had acknowledged it">();
}

void World::note_late(Stamp known_by_all) {
  const Stamp from = known_by_all + 1;
  if (late_from_ == 0) late_order_ = runs_;
  late_from_ = late_from_ == 0 ? from : std::min(late_from_, from);
}

bool World::excuses_return(const std::string& key) {
  if (late_from_ == 0) return false;
  if (loss_of(key, std::nullopt, 0) != nullptr) {
    return exempt<"removed data came back: a majority had lost data">();
  }
  const auto history = ledger_.keys.find(key);
  if (history == ledger_.keys.end()) return false;
  std::set<uint16_t> dcs;
  for (const Write& write : history->second.writes) {
    const WrittenFrame& frame = ledger_.frames[write.frame];
    if (!frame.is_in_log)
      return exempt<"removed data came back after the hint window: weaker level">();
    dcs.insert(topology_.node(frame.origin).dc_index);
  }
  return has_parted_dc_ && dcs.size() > 1 &&
         exempt<"removed data came back: written in two data centers, and one was given up">();
}

}  // namespace dyno::simulator
