// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/gaps.h"

#include <algorithm>
#include <limits>
#include <optional>

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"
#include "ring/repair/coverage.h"

namespace dyno {
namespace {

void add_gap(const Gap& gap, std::map<NodeIndex, Gap>* gaps) {
  Gap& joined = gaps->try_emplace(gap.node, gap).first->second;
  joined.from = std::min(joined.from, gap.from);
  const bool is_endless = joined.until == Gap::kEndless || gap.until == Gap::kEndless;
  joined.until = is_endless ? Gap::kEndless : std::max(joined.until, gap.until);
}

}  // namespace

Gaps::Gaps(const Topology& topology, NodeIndex self) : topology_(topology), self_(self) {
  begin_anew();
  unheard_ = unpulled_;
}

void Gaps::begin_anew() {
  // Otherwise the first fill has not ended, and its gaps begin earlier.
  if (unpulled_.empty()) {
    completes_.clear();
    has_missed_ = false;
  }
  for (NodeIndex node : topology_.node(self_).sharers) {
    if (topology_.same_dc(node, self_)) unpulled_.insert(node);
  }
}

void Gaps::follow() {
  const auto is_former = [this](NodeIndex node) { return !is_replica(node); };
  const auto is_of_former = [&](const auto& entry) { return is_former(entry.first); };
  std::erase_if(unpulled_, is_former);
  std::erase_if(unheard_, is_former);
  std::erase_if(completes_, is_of_former);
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
    if (is_replica(gap.node)) add_gap(gap, &open_);
    if (gap.node != self_) continue;
    is_needed_ |= gap.from == 0;
    if (gap.from != 0) kept_from_ = gap.from;
  }
}

// 0 counts too: a replica that has never published may do so first when it has given a node up.
void Gaps::heard_complete(NodeIndex from, Stamp complete) {
  if (unpulled_.empty() || !is_replica(from)) return;
  if (!has_missed_ || !completes_.contains(from)) completes_[from] = complete;
}

std::map<NodeIndex, Gap> Gaps::all() const {
  std::map<NodeIndex, Gap> gaps = open_;
  for (NodeIndex node : unpulled_) {
    std::map<NodeIndex, Stamp> others = completes_;
    others.erase(node);
    const std::optional<Stamp> from = best_for_all_keys<std::greater<>>(topology_, self_, others);
    if (from) add_gap({node, *from, std::numeric_limits<Stamp>::max()}, &gaps);
  }
  return gaps;
}

void Gaps::filled(Stamp clock) {
  if (reported_.empty()) kept_from_ = kNothing;
  if (!unpulled_.empty()) open_ = all();
  unpulled_.clear();
  for (auto& [node, gap] : open_) {
    if (gap.until == Gap::kEndless) continue;
    gap.until = std::min(gap.until, HybridClock::furthest_ahead(clock));
  }
}

void Gaps::parted(NodeIndex node, Stamp known) {
  if (is_planted(PlantedFault::kNoParting)) return;
  const bool is_open = open_.contains(node) && open_.at(node).until == Gap::kEndless;
  if (!is_open && is_replica(node)) add_gap({node, known, Gap::kEndless}, &open_);
}

void Gaps::left_holes(NodeIndex node, Stamp from) {
  add_gap({node, from, Gap::kEndless}, &open_);
}

void Gaps::heard(NodeIndex from, const GapList& said,
                 const std::function<bool(NodeIndex)>& takes_over) {
  unheard_.erase(from);
  reported_.erase(from);
  called(from, said);
  for (const Gap& gap : said.gaps) {
    if (is_replica(gap.node) && takes_over(gap.node)) add_gap(gap, &open_);
  }
}

void Gaps::called(NodeIndex from, const GapList& said) {
  for (const Gap& gap : said.gaps) {
    if (gap.node == self_) reported_[from] = gap;
  }
}

void Gaps::pulled(NodeIndex node) {
  unpulled_.erase(node);
  open_.erase(node);
}

void Gaps::serves(Stamp known) {
  if (is_needed_ && !unheard_.empty()) return;
  is_needed_ =
      std::ranges::any_of(reported_, [&](const auto& each) { return applies(each.second, known); });
}

Stamp Gaps::droppable(Stamp limit, Stamp known) const {
  if (is_planted(PlantedFault::kIgnoresGaps)) return limit;
  for (const auto& [peer, gap] : reported_) {
    if (applies(gap, known)) limit = std::min(limit, std::max<Stamp>(gap.from, 1));
  }
  return std::min(limit, kept_from_);
}

GapList Gaps::list() const {
  GapList list;
  // Until a node is missed, those without an end move with every heartbeat, and nobody needs them.
  for (const auto& [node, gap] : has_missed_ ? all() : open_) list.gaps.push_back(gap);
  return list;
}

GapList Gaps::to_store() const {
  GapList stored = list();
  if (is_needed_) stored.gaps.push_back({.node = self_});
  if (kept_from_ != kNothing) stored.gaps.push_back({.node = self_, .from = kept_from_});
  return stored;
}

std::string Gaps::describe() const {
  std::string text;
  for (const Gap& gap : list().gaps) {
    text += std::to_string(gap.node) + " alone may have the writes from " +
            std::to_string(gap.from) + " until " + std::to_string(gap.until) + "\n";
  }
  return text;
}

}  // namespace dyno
