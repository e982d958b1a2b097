// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/anti_entropy.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "ring/core/incarnation.h"

namespace dyno {
namespace {

constexpr int64_t kPullAgainUs = 500 * kMicrosPerMs;  // After an aborted pull.
// After a pull with refused states, which may only become valid with time.
constexpr int64_t kRefusedAgainUs = 2000 * kMicrosPerMs;

}  // namespace

AntiEntropy::AntiEntropy(const Topology& topology, NodeIndex self,
                         const AntiEntropyOptions& options, SlotStore& store, MergeStore& merges,
                         Outbox& outbox)
    : topology_(topology),
      self_(self),
      options_(options),
      store_(store),
      merges_(merges),
      outbox_(outbox) {
  add_peers();
}

void AntiEntropy::add_peers() {
  for (const NodeIndex node : topology_.node(self_).sharers) {
    const bool is_new =
        peers_.try_emplace(node, PullBudget(topology_, self_, node, options_)).second;
    if (is_new) responder_.reset_answers(node);
  }
}

void AntiEntropy::follow(Now now, const Topology& before) {
  for (auto& [node, peer] : peers_) {
    const bool shares = topology_.overlap(self_, node);
    if (shares && topology_.shared_ranges(self_, node) == before.shared_ranges(self_, node))
      continue;
    abort({}, peer);
    peer.not_before_us = now.mono_us;
    peer.busy.clear();
    std::erase_if(pulled_, [from = node](const Pulled& each) { return each.node == from; });
    if (shares) continue;
    for (const auto& [lane, dirty] : peer.wanted.dirty) tell_clean(dirty);
  }
  std::erase_if(peers_, [this](const auto& each) { return !topology_.overlap(self_, each.first); });
  add_peers();
}

void AntiEntropy::tell_clean(const SlotsDirty& dirty) {
  outbox_.notes.push_back(SlotsClean{dirty.node, dirty.incarnation, dirty.lane, dirty.epoch});
}

void AntiEntropy::link_up(Now now, NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.linked = true;
  found->second.budget.link_up();
  abort(now, found->second);
  found->second.not_before_us = now.mono_us;
}

void AntiEntropy::link_down(NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.linked = false;
  // Its last writes may have reached only some of the others.
  for (auto& [_, peer] : peers_) peer.busy_until_us = 0;
  abort({}, found->second);
}

void AntiEntropy::allow(NodeIndex node, bool allowed) {
  auto found = peers_.find(node);
  if (found == peers_.end() || found->second.allowed == allowed) return;
  found->second.allowed = allowed;
  if (!allowed) abort({}, found->second);
}

void AntiEntropy::allow_background(NodeIndex node, bool allowed) {
  Peer& peer = peers_.at(node);
  peer.allows_background = allowed;
  if (!allowed && peer.runs_background()) abort({}, peer);
}

void AntiEntropy::demand(NodeIndex node) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second.wanted.all = true;
}

void AntiEntropy::demand_since(NodeIndex node, Stamp since) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const std::optional<Running>& pull = found->second.pull;
  bool under_way = pull && pull->round.demand().all && pull->watermark >= since;
  if (!under_way) found->second.wanted.all = true;
}

void AntiEntropy::demand_dirty(const SlotsDirty& dirty) {
  auto found = peers_.find(dirty.node);
  if (found == peers_.end()) return tell_clean(dirty);
  if (is_later_incarnation(found->second.incarnation, dirty.incarnation)) return;
  found->second.wanted.dirty[dirty.lane] = dirty;
}

uint64_t AntiEntropy::fetch(NodeIndex node, const SlotSet& slots) {
  Peer& peer = peers_.at(node);
  // That may take seconds, and clients get errors meanwhile.
  if (peer.runs_background()) abort({}, peer);
  peer.wanted.fetched.merge(slots);
  return ++peer.last_ticket;
}

uint64_t AntiEntropy::demand_slots(NodeIndex node, const SlotSet& slots) {
  if (!peers_.contains(node)) return UINT64_MAX;
  Peer& peer = peers_.at(node);
  peer.wanted.slots.merge(slots);
  return fetch(node, {});
}

void AntiEntropy::demand_copy(NodeIndex node, const std::shared_ptr<KeyCopy>& copy) {
  if (!peers_.contains(node)) {
    copy->is_damaged = true;
    return;
  }
  Peer& peer = peers_.at(node);
  // The copy of another group goes on, and this one follows it.
  if (peer.pull && peer.pull->round.demand().copies.empty()) abort({}, peer);
  peer.wanted.copies.push_back(copy);
}

void AntiEntropy::peer_seen(NodeIndex node, uint32_t incarnation) {
  auto found = peers_.find(node);
  if (found == peers_.end() || !is_later_incarnation(incarnation, found->second.incarnation))
    return;
  Peer& peer = found->second;
  peer.incarnation = incarnation;
  std::erase_if(peer.wanted.dirty, [&](const auto& entry) {
    return is_later_incarnation(incarnation, entry.second.incarnation);
  });
  if (!peer.pull) return;
  peer.pull->round.forget_dirty();
  abort({}, peer);
}

void AntiEntropy::abort(Now now, Peer& peer) {
  if (!peer.pull) return;
  peer.wanted.add_earlier(peer.pull->round.demand());
  peer.pull.reset();
  peer.not_before_us = now.mono_us + kPullAgainUs;
  ++counts_.aborted;
}

void AntiEntropy::drive(Now now, NodeIndex node, const auto& event) {
  const auto found = peers_.find(node);
  if (found == peers_.end() || !found->second.pull) return;
  Peer& peer = found->second;
  PullRound& round = peer.pull->round;
  event(round);
  if (round.has_doubts()) peer.damaged_ticket = peer.pull->ticket;
  if (round.state() == PullRound::State::kFailed) return abort(now, peer);
  if (round.state() == PullRound::State::kEnded) end(now, node, peer);
}

void AntiEntropy::start(Now now, NodeIndex node, Peer& peer) {
  DYNO_CHECK(!peer.pull && peer.can_be_asked());
  std::vector<SlotIndex> busy;
  if (peer.wanted.empty()) {
    busy = std::exchange(peer.busy, {});
    if (now.mono_us >= peer.busy_until_us) {
      busy.clear();
      peer.busy_until_us = now.mono_us + kBusyUs;
    }
  }
  const PullRound::Context context{topology_, self_,    options_, store_, merges_,
                                   outbox_,   next_id_, damage_,  counts_};
  PullDemand demand = peer.wanted.take_next();
  const uint64_t ticket = demand.copies.empty() ? peer.last_ticket : peer.ended_ticket;
  peer.pull.emplace(Running{PullRound(context, node, peer.budget, std::move(demand), busy),
                            watermark_, ticket, peer.supply});
  drive(now, node, [now](PullRound& round) { round.handle_timeout(now); });
}

void AntiEntropy::end(Now now, NodeIndex node, Peer& peer) {
  const Running& pull = *peer.pull;
  const PullRound& round = pull.round;
  DYNO_CHECK(round.slots_left() == 0 && pull.ticket >= peer.ended_ticket);
  if (round.lacks_states() && !round.is_background()) {
    abort(now, peer);
    peer.not_before_us = now.mono_us + kRefusedAgainUs;
    return;
  }
  ++counts_.pulls;
  peer.ended_ticket = pull.ticket;
  for (const auto& [lane, dirty] : round.demand().dirty) tell_clean(dirty);
  const bool has_nothing = topology_.shared_ranges(self_, node).empty();
  if (round.demand().all && (round.known() || has_nothing)) {
    pulled_.push_back(
        {node, pull.watermark, round.known().value_or(std::vector<KnownNode>()), pull.supply});
  }
  if (round.is_background()) {
    background_us_ = now.mono_us + options_.background_us;
    put_off_us_ = kNever;
    if (!round.lacks_states()) peer.busy = round.comparer().differed();
  }
  peer.pull.reset();
}

void AntiEntropy::handle_ranges(Now now, NodeIndex from, uint64_t id, const DigestsAnswer& answer) {
  drive(now, from, [&](PullRound& round) { round.handle_ranges(now, id, answer); });
}

void AntiEntropy::handle_digests(Now now, NodeIndex from, uint64_t id,
                                 const DigestsAnswer& answer) {
  drive(now, from, [&](PullRound& round) { round.handle_digests(now, id, answer); });
}

void AntiEntropy::handle_list(Now now, NodeIndex from, uint64_t id, const ListAnswer& answer) {
  drive(now, from, [&](PullRound& round) { round.handle_list(now, id, answer); });
}

Handled AntiEntropy::handle_pull(Now now, NodeIndex from, uint64_t id, const PullAnswer& answer) {
  Handled handled = Handled::kDone;
  drive(now, from, [&](PullRound& round) { handled = round.handle_pull(now, id, answer); });
  return handled;
}

void AntiEntropy::heard(NodeIndex node, std::optional<Supply> supply, int64_t round_trip_us) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.budget.set_round_trip(round_trip_us);
  peer.is_silent = !supply;
  if (supply) peer.supply = *supply;
  if (peer.pull) peer.pull->supply.lower_to(peer.supply);
}

void AntiEntropy::put_off(Now now) {
  put_off_us_ = std::min(put_off_us_, now.mono_us);
  if (now.mono_us - put_off_us_ > kBusyUs) return;
  background_us_ =
      std::max(background_us_, now.mono_us + SlotComparer::kLooks * SlotComparer::kNextLookUs);
  for (auto& [node, peer] : peers_) {
    if (peer.runs_background()) abort(now, peer);
  }
}

bool AntiEntropy::awaits_hints() const {
  if (!takes_hints_) return false;
  return std::ranges::any_of(peers_, [](const auto& entry) {
    const Peer& peer = entry.second;
    auto has_hints = [](const auto& lane) { return lane.second.awaits_hints; };
    return peer.linked && !peer.is_silent && std::ranges::any_of(peer.wanted.dirty, has_hints);
  });
}

bool AntiEntropy::background_is_due(Now now) const {
  return now.mono_us >= background_us_ &&
         std::none_of(peers_.begin(), peers_.end(),
                      [](const auto& entry) { return entry.second.pull.has_value(); });
}

void AntiEntropy::handle_timeout(Now now) {
  responder_.handle_timeout(now);
  if (awaits_hints()) {
    hints_until_us_ = std::min(hints_until_us_, now.mono_us + kHintsUs);
    takes_hints_ = now.mono_us < hints_until_us_;
    for (auto& [node, peer] : peers_) abort({}, peer);
    return;
  }
  for (auto& [node, peer] : peers_) {
    if (!peer.can_be_asked()) continue;
    if (peer.pull) {
      drive(now, node, [now](PullRound& round) { round.handle_timeout(now); });
    } else if (!peer.wanted.empty() && now.mono_us >= peer.not_before_us) {
      start(now, node, peer);
    }
  }
  if (peers_.empty() || !background_is_due(now)) return;
  // The next peer in turn that can be asked, and of which nothing is demanded: a background pull
  // compares only live data, which is not enough for a demand.
  auto next = peers_.upper_bound(background_next_);
  for (size_t i = 0; i < peers_.size(); ++i) {
    if (next == peers_.end()) next = peers_.begin();
    if (next->second.can_be_asked() && next->second.allows_background &&
        next->second.wanted.empty()) {
      background_next_ = next->first;
      start(now, next->first, next->second);
      return;
    }
    ++next;
  }
  background_us_ = now.mono_us + options_.background_us;
}

int64_t AntiEntropy::next_timeout() const {
  if (awaits_hints()) return hints_until_us_ == kNever ? 0 : hints_until_us_;
  int64_t next = kNever;
  bool busy = false;
  for (const auto& [node, peer] : peers_) {
    if (!peer.can_be_asked()) continue;
    if (peer.pull) {
      busy = true;
      next = std::min(next, peer.pull->round.next_timeout());
    } else if (!peer.wanted.empty()) {
      next = std::min(next, peer.not_before_us);
    }
  }
  if (!busy && !peers_.empty()) next = std::min(next, background_us_);
  return next;
}

std::vector<AntiEntropy::Pulled> AntiEntropy::take_pulled() {
  return std::exchange(pulled_, {});
}

bool AntiEntropy::is_quiet() const {
  return std::none_of(peers_.begin(), peers_.end(), [](const auto& entry) {
    const Peer& peer = entry.second;
    return !peer.wanted.empty() || peer.runs_demanded();
  });
}

uint64_t AntiEntropy::slots_left() const {
  uint64_t left = 0;
  for (const auto& [node, peer] : peers_) {
    if (peer.runs_demanded()) left += peer.pull->round.slots_left();
  }
  return left;
}

std::vector<AntiEntropy::Demand> AntiEntropy::demands() const {
  std::vector<Demand> demands;
  for (const auto& [node, peer] : peers_) {
    Demand demand{.node = node, .can_run = peer.can_be_asked() && !awaits_hints()};
    if (peer.runs_demanded()) {
      demand.slots_left = peer.pull->round.slots_left();
    } else if (peer.wanted.all) {
      demand.slots_left = slots_in(topology_.shared_ranges(self_, node));
    } else if (!peer.wanted.empty()) {
      SlotSet slots = peer.wanted.fetched;
      for (const auto& [lane, dirty] : peer.wanted.dirty) slots.merge(dirty.slots);
      demand.slots_left = slots.size();
    } else {
      continue;
    }
    demands.push_back(demand);
  }
  return demands;
}

std::string AntiEntropy::describe() const {
  std::string text;
  for (const auto& [node, peer] : peers_) {
    text += std::to_string(node) + (peer.linked ? " linked" : " away");
    if (!peer.allowed) text += ", not trusted";
    if (peer.wanted.all) text += " to pull all";
    if (!peer.wanted.dirty.empty()) text += " to pull dirty slots";
    if (!peer.wanted.fetched.empty()) text += " to pull damaged slots";
    if (peer.pull) {
      text += peer.runs_background() ? " background pull, " : " pull, ";
      text += std::to_string(peer.pull->round.comparer().chunks_left()) + " pieces to go";
    }
    text += "\n";
  }
  return text;
}

}  // namespace dyno
