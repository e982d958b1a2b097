// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/completeness/gaps.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"
#include "ring/repair/completeness/coverage.h"

namespace dyno {
namespace {

// A remark has this bit beside the number of the node. For another node, `from` has the flags.
constexpr uint16_t kRemark = 0x8000;
static_assert(kNodesMax < kRemark);
constexpr uint64_t kNarrow = 1;
constexpr uint64_t kUnlogged = 2;

uint16_t remark_on(NodeIndex node) {
  return node | kRemark;
}

bool is_remark(const Gap& gap) {
  return (gap.node & kRemark) != 0;
}

}  // namespace

Gaps::Open Gaps::read(const Gap& gap, const GapList& list) {
  const auto remark = std::ranges::find(list.gaps, remark_on(gap.node), &Gap::node);
  // FormerReplicas may have added a second gap towards the node.
  const bool is_first = *std::ranges::find(list.gaps, gap.node, &Gap::node) == gap;
  const uint64_t flags = remark != list.gaps.end() && is_first ? remark->from : 0;
  return {gap, gap.until != Gap::kEndless || (flags & kNarrow) != 0, (flags & kUnlogged) != 0};
}

void Gaps::add(const Open& open, Opens* gaps) {
  auto& [joined, is_narrow, is_unlogged] = gaps->try_emplace(open.gap.node, open).first->second;
  joined.from = std::min(joined.from, open.gap.from);
  const bool is_endless = joined.until == Gap::kEndless || open.gap.until == Gap::kEndless;
  joined.until = is_endless ? Gap::kEndless : std::max(joined.until, open.gap.until);
  is_narrow &= open.is_narrow;
  is_unlogged &= open.is_unlogged;
}

Gaps::Gaps(const Topology& topology, NodeIndex self) : topology_(topology), self_(self) {
  begin_anew();
  unheard_ = unpulled_;
}

void Gaps::begin_anew() {
  // Otherwise the first fill has not ended, and its gaps begin earlier.
  if (unpulled_.empty()) {
    completes_.clear();
    has_missed_ = has_missed_replica_ = false;
    led_in_ = 0;
  }
  for (NodeIndex node : topology_.node(self_).sharers) {
    if (topology_.same_dc(node, self_)) unpulled_.insert(node);
  }
}

void Gaps::follow() {
  kept_ = kept();
  const auto is_former = [this](NodeIndex node) { return !is_replica(node); };
  const auto is_of_former = [&](const auto& entry) { return is_former(entry.first); };
  std::erase_if(unpulled_, is_former);
  std::erase_if(unheard_, is_former);
  std::erase_if(whole_, is_former);
  std::erase_if(completes_, is_of_former);
  std::erase_if(fresh_, is_of_former);
  std::erase_if(open_, is_of_former);
  std::erase_if(reported_, is_of_former);
}

// The list that the number is from may be longer.
bool Gaps::is_replica(NodeIndex node) const {
  return contains(topology_.node(self_).sharers, node);
}

void Gaps::begin(bool is_complete, const GapList& stored) {
  if (is_complete) unpulled_.clear();
  for (const Gap& gap : stored.gaps) {
    if (is_replica(gap.node)) add(read(gap, stored), &open_);
    is_needed_ |= gap.node == self_ && gap.from == 0;
  }
  restore_kept(stored);
}

void Gaps::restore_kept(const GapList& stored) {
  Parting parting{.known = {}};
  for (const Gap& gap : stored.gaps) {
    if (gap.node == self_ && gap.from != 0) kept_.limit = gap.from;
    if (gap.node != remark_on(self_) || gap.until >= parting.known.size()) continue;
    (gap.until == 0 ? kept_.unlogged_after : parting.after) = gap.from;
    if (gap.until != 0) parting.known.set(gap.until);
  }
  if (parting.known.any()) kept_.parting = parting;
}

// 0 counts too: a replica that has never published may do so first when it has given a node up.
void Gaps::heard_complete(NodeIndex from, Stamp complete) {
  if (unpulled_.empty() || !is_replica(from)) return;
  if (!has_missed_ || !completes_.contains(from)) completes_[from] = complete;
}

Gaps::Opens Gaps::unfilled() const {
  Opens gaps;
  for (NodeIndex node : unpulled_) {
    std::map<NodeIndex, Stamp> others = completes_;
    others.erase(node);
    const std::optional<Stamp> from = best_for_all_keys<std::greater<>>(topology_, self_, others);
    if (from) add({{node, *from, std::numeric_limits<Stamp>::max()}, /*is_narrow=*/true}, &gaps);
  }
  return gaps;
}

void Gaps::filled(Stamp clock) {
  kept_ = reported_.empty() ? DropLimits{.limit = kNothing} : kept();
  stale_at_.reset();
  for (const auto& [node, open] : unfilled()) add(open, has_missed_replica_ ? &open_ : &fresh_);
  unpulled_.clear();
  for (Opens* gaps : {&fresh_, &open_}) {
    for (auto& [node, open] : *gaps) {
      if (open.gap.until == Gap::kEndless) continue;
      open.gap.until = std::min(open.gap.until, HybridClock::furthest_ahead(clock));
    }
  }
}

void Gaps::settle_fresh(bool are_unlogged) {
  for (auto& [node, open] : std::exchange(fresh_, {})) {
    open.is_unlogged = are_unlogged;
    add(open, &open_);
  }
}

void Gaps::misses_replica(uint64_t terms) {
  if (led_in_ == 0 && !has_missed_replica_) led_in_ = terms;
  if (terms != 0 && terms == led_in_) return;
  led_in_ = 0;
  has_missed_replica_ = true;
  settle_fresh(/*are_unlogged=*/false);
}

void Gaps::logs_are_sound() {
  settle_fresh(/*are_unlogged=*/true);
}

void Gaps::parted(NodeIndex node, Stamp known, bool is_narrow) {
  if (is_planted(PlantedFault::kNoParting)) return;
  const bool is_open = open_.contains(node) && open_.at(node).gap.until == Gap::kEndless;
  if (is_open) known = open_.at(node).gap.from;
  if (is_replica(node)) add({{node, known, Gap::kEndless}, is_narrow}, &open_);
}

void Gaps::left_holes(NodeIndex node, Stamp from) {
  add({{node, from, Gap::kEndless}}, &open_);
}

void Gaps::heard(NodeIndex from, const GapList& said,
                 const std::function<bool(NodeIndex)>& takes_over) {
  unheard_.erase(from);
  reported_.erase(from);
  called(from, said);
  for (const Gap& gap : said.gaps) {
    if (is_replica(gap.node) && takes_over(gap.node)) add(read(gap, said), &open_);
  }
}

void Gaps::given_up(NodeIndex node) {
  peer_seen(node);
  unheard_.erase(node);
  reported_.erase(node);
}

void Gaps::peer_seen(NodeIndex node) {
  if (reported_.contains(node)) kept_ = kept();
  whole_.erase(node);
}

bool Gaps::has_gap_beside(const GapList& said, NodeIndex node) const {
  return std::ranges::any_of(said.gaps, [&](const Gap& gap) {
    // The peer's list of nodes may be longer.
    return !is_remark(gap) &&
           (gap.node >= topology_.nodes().size() || topology_.same_dc(gap.node, node));
  });
}

DropLimits Gaps::limits_of(const Open& open, const GapList& said) const {
  const Stamp from = std::max<Stamp>(open.gap.from, 1);
  if (open.is_unlogged) return {.limit = kNothing, .unlogged_after = from};
  Parting parting{.after = from, .known = {}};
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (!open.is_narrow || has_gap_beside(said, node)) continue;
    parting.known.set(topology_.node(node).rack_number);
  }
  return {.limit = kNothing, .parting = parting};
}

void Gaps::called(NodeIndex from, const GapList& said) {
  bool is_whole = is_replica(from) && !has_gap_beside(said, from);
  for (const Gap& gap : said.gaps) {
    if (gap.node != self_) continue;
    const Open open = read(gap, said);
    reported_[from] = {gap, limits_of(open, said)};
    is_whole &= open.is_narrow;
  }
  whole_.erase(from);
  if (is_whole && !topology_.same_dc(from, self_)) whole_.insert(from);
}

void Gaps::pulled(NodeIndex node) {
  unpulled_.erase(node);
  fresh_.erase(node);
  open_.erase(node);
}

void Gaps::serves(Stamp known) {
  if (is_needed_ && !unheard_.empty()) return;
  is_needed_ = std::ranges::any_of(
      reported_, [&](const auto& each) { return applies(each.second.gap, known); });
}

decltype(Parting::known) Gaps::whole_racks(std::span<const NodeIndex> donors) const {
  std::map<uint16_t, std::vector<NodeIndex>> by_dc;
  for (const NodeIndex node : donors) {
    if (whole_.contains(node)) by_dc[topology_.node(node).dc_index].push_back(node);
  }
  std::erase_if(by_dc, [this](const auto& dc) {
    const NodeIndex donor = dc.second.front();
    // The donors may have been filled from there.
    const auto is_lacking_third = [&](const auto& each) {
      return !topology_.same_dc(each.first, self_) && !topology_.same_dc(each.first, donor) &&
             !each.second.limits.parting.known[topology_.node(donor).rack_number];
    };
    return !topology_.is_covered(self_, dc.second) ||
           std::ranges::any_of(reported_, is_lacking_third);
  });
  decltype(Parting::known) racks;
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (by_dc.contains(topology_.node(node).dc_index)) racks.set(topology_.node(node).rack_number);
  }
  return racks;
}

DropLimits Gaps::droppable(Stamp limit, Stamp known, std::span<const NodeIndex> donors) const {
  if (is_planted(PlantedFault::kIgnoresGaps)) return {.limit = limit};
  DropLimits limits = kept_;
  limits.limit = std::min(limits.limit, limit);
  for (const auto& [peer, report] : reported_) {
    if (!applies(report.gap, known)) continue;
    limits.unlogged_after = std::min(limits.unlogged_after, report.limits.unlogged_after);
    limits.parting.add(report.limits.parting);
  }
  if (const auto whole = whole_racks(donors); whole.any()) {
    if (limits.limit < limit) limits.parting.add({std::exchange(limits.limit, limit), {}});
    limits.parting.known |= whole;
  }
  if (limits.parting.known.none()) {
    limits.limit = std::min(limits.limit, std::exchange(limits.parting, {}).after);
  }
  return limits;
}

GapList Gaps::list() const {
  // Until a node is missed, those without an end move with every heartbeat, and nobody needs them.
  Opens all = has_missed_ ? unfilled() : Opens();
  for (const auto& [node, open] : fresh_) add(open, &all);
  for (auto& [node, open] : all) open.is_unlogged = led_in_ != 0;
  for (const auto& [node, open] : open_) add(open, &all);
  GapList list;
  for (const auto& [node, open] : all) list.gaps.push_back(open.gap);
  for (const auto& [node, open] : all) {
    const bool is_narrow = open.is_narrow && open.gap.until == Gap::kEndless;
    const uint64_t flags = (is_narrow ? kNarrow : 0) | (open.is_unlogged ? kUnlogged : 0);
    // Peers refuse a longer list.
    if (flags != 0 && list.gaps.size() < kNodesMax) list.gaps.push_back({remark_on(node), flags});
  }
  return list;
}

GapList Gaps::to_store() const {
  GapList stored = list();
  if (is_needed_) stored.gaps.push_back({.node = self_});
  const auto [limit, unlogged_after, parting] = kept();
  if (limit != kNothing) stored.gaps.push_back({.node = self_, .from = limit});
  if (unlogged_after != kNothing) stored.gaps.push_back({remark_on(self_), unlogged_after});
  const auto& [after, known] = parting;
  for (size_t rack = 1; after != kNothing && rack < known.size(); ++rack) {
    if (known[rack]) stored.gaps.push_back({remark_on(self_), after, rack});
  }
  return stored;
}

std::string Gaps::describe() const {
  std::string text;
  for (const Gap& gap : list().gaps) {
    if (is_remark(gap)) continue;
    text += std::to_string(gap.node) + " alone may have the writes from " +
            std::to_string(gap.from) + " until " + std::to_string(gap.until) + "\n";
  }
  return text;
}

}  // namespace dyno
