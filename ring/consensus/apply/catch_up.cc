// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/apply/catch_up.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

KeyCatchUp::KeyCatchUp(const Group& group, const LogLinks& links, AntiEntropy& repair,
                       uint64_t draw)
    : group_(group), links_(links), repair_(repair), losses_(draw), poll_(links, draw) {}

void KeyCatchUp::lack(const SlotSet* slots, uint64_t index, bool has_lost) {
  slots != nullptr ? slots_.merge(*slots) : slots_.insert_ranges(group_.ranges);
  needed_ = index;
  has_lost_ |= has_lost;
  ++losses_;
  begin_round(Step::kAsking);
}

void KeyCatchUp::succeed(std::vector<Group> former) {
  former_ = std::move(former);
  lack(nullptr, needed_, /*has_lost=*/false);
}

void KeyCatchUp::forget_former() {
  if (std::exchange(former_, {}).empty() || is_caught_up()) return;
  lack(nullptr, needed_, /*has_lost=*/true);
}

void KeyCatchUp::begin_round(Step step) {
  step_ = step;
  poll_.begin_round();
}

void KeyCatchUp::ask(Now now) {
  if (!poll_.take_turn(now) || step_ == Step::kPulling) return;
  poll_.ask(group_);
  for (const Group& former : former_) poll_.ask(former);
}

bool KeyCatchUp::add_former(const Facts& facts, Sources* sources) const {
  const auto is_final = [this](const LogStatus* status) {
    return status != nullptr && status->is_caught_up &&
           (status->seal >= links_.topology.document().switched ||
            is_planted(PlantedFault::kIgnoresSeal));
  };
  for (const Group& former : former_) {
    const auto own = facts.former.find(former.id);
    if (own != facts.former.end() && is_final(&own->second)) continue;
    const auto found = std::ranges::find_if(
        former.members, [&](NodeIndex node) { return is_final(poll_.of(node, former.id)); });
    if (found != former.members.end()) {
      sources->push_back({*found, former.id, poll_.of(*found, former.id)->losses});
      continue;
    }
    // Too few of its members are left to seal it.
    const auto counts = [this](NodeIndex node) { return !links_.peers[node].is_given_up; };
    if (std::cmp_greater_equal(std::ranges::count_if(former.members, counts),
                               former.quorum(links_.topology))) {
      return false;
    }
    for (const NodeIndex node : former.members) {
      if (node != links_.self && links_.peers[node].is_up) sources->push_back({node});
    }
  }
  return true;
}

bool KeyCatchUp::add_caught_up(Sources* sources) const {
  for (const NodeIndex node : group_.members) {
    const LogStatus* status = poll_.of(node, group_.id);
    if (status == nullptr || !status->is_caught_up || status->applied < needed_) continue;
    if (links_.peers[node].is_distrusted || repair_.defers(node)) continue;
    *sources = {{node, group_.id, status->losses}};
    return true;
  }
  return false;
}

bool KeyCatchUp::add_all(Sources* sources) const {
  size_t intact = has_lost_ ? 0 : 1;
  bool has_all = true;
  for (const NodeIndex node : group_.members) {
    const LogPeer& peer = links_.peers[node];
    const LogStatus* status = poll_.of(node, group_.id);
    if (node == links_.self || peer.is_distrusted) continue;
    if (status != nullptr && status->applied >= needed_) {
      sources->push_back({node, group_.id, status->losses});
      intact += status->has_lost ? 0 : 1;
    } else {
      has_all &= peer.is_given_up;
    }
  }
  return has_all || intact >= group_.quorum(links_.topology);
}

std::optional<KeyCatchUp::Sources> KeyCatchUp::choose(const Facts& facts) const {
  Sources sources;
  const bool has_former = add_former(facts, &sources);
  const bool lacks_only_former = !has_lost_ && needed_ == 0 && !former_.empty();
  if ((has_former && lacks_only_former) || add_caught_up(&sources) ||
      (has_former && facts.leads && add_all(&sources))) {
    return sources;
  }
  return std::nullopt;
}

void KeyCatchUp::check() {
  for (const Source& source : sources_) {
    if (repair_.is_in_doubt(source.node, source.ticket)) return;
    if (source.group == 0) continue;
    const LogStatus* status = poll_.of(source.node, source.group);
    if (status == nullptr) return;
    if (status->losses != source.losses) return begin_round(Step::kAsking);
  }
  slots_.clear();
  has_lost_ = false;
}

void KeyCatchUp::advance(Now now, const Facts& facts) {
  if (is_caught_up()) return;
  if (step_ == Step::kAsking && facts.may_pull) {
    if (std::optional<Sources> chosen = choose(facts)) {
      sources_ = std::move(*chosen);
      for (Source& source : sources_) source.ticket = repair_.demand_slots(source.node, slots_);
      begin_round(Step::kPulling);
    }
  }
  const auto is_away = [this](const Source& source) {
    const LogPeer& peer = links_.peers[source.node];
    return !peer.is_linked || !peer.is_up || peer.is_distrusted;
  };
  const auto is_pulled = [this](const Source& source) {
    return repair_.has_fetched(source.node, source.ticket);
  };
  if (step_ != Step::kAsking && std::ranges::any_of(sources_, is_away)) {
    step_ = Step::kAsking;
    poll_.begin_round_soon(now);
  }
  if (step_ == Step::kPulling && std::ranges::all_of(sources_, is_pulled)) {
    begin_round(Step::kChecking);
  }
  if (step_ == Step::kChecking) check();
  if (!is_caught_up()) ask(now);
}

}  // namespace dyno
