// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/anti_entropy.h"

#include <algorithm>
#include <utility>

#include "ring/core/incarnation.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

constexpr int64_t kPullAgainUs = 500 * kMicrosPerMs;  // After an aborted pull.
// After a pull with refused states, which may only become valid with time.
constexpr int64_t kRefusedAgainUs = 2000 * kMicrosPerMs;

// Whether these are all slots of the range.
bool is_whole(TokenRange range, size_t slots) {
  return slots == size_t{slot_of(range.last)} - slot_of(range.first) + 1;
}

}  // namespace

uint64_t slots_in(const std::vector<TokenRange>& ranges) {
  uint64_t slots = 0;
  for (const TokenRange& range : ranges) slots += slot_of(range.last) - slot_of(range.first) + 1U;
  return slots;
}

AntiEntropy::AntiEntropy(const Topology& topology, NodeIndex self,
                         const AntiEntropyOptions& options, Store& store, Outbox& outbox)
    : topology_(topology), self_(self), options_(options), store_(store), outbox_(outbox) {
  for (NodeIndex node : topology.node(self).sharers) peers_[node];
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
    for (const auto& [lane, dirty] : peer.wants_dirty) tell_clean(dirty);
  }
  std::erase_if(peers_, [this](const auto& each) { return !topology_.overlap(self_, each.first); });
  for (NodeIndex node : topology_.node(self_).sharers) peers_[node];
}

void AntiEntropy::tell_clean(const SlotsDirty& dirty) {
  outbox_.notes.push_back(SlotsClean{dirty.node, dirty.incarnation, dirty.lane, dirty.epoch});
}

void AntiEntropy::link_up(Now now, NodeIndex node) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.linked = true;
  found->second.window = PullWindow(/*is_far=*/!topology_.same_dc(node, self_));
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
  if (!allowed && peer.round && peer.round->background) abort({}, peer);
}

void AntiEntropy::demand(NodeIndex node) {
  auto found = peers_.find(node);
  if (found != peers_.end()) found->second.wants_all = true;
}

void AntiEntropy::demand_since(NodeIndex node, Stamp since) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  const std::optional<Round>& round = found->second.round;
  bool under_way = round && round->full && !round->background && round->watermark >= since;
  if (!under_way) found->second.wants_all = true;
}

void AntiEntropy::demand_dirty(const SlotsDirty& dirty) {
  auto found = peers_.find(dirty.node);
  if (found == peers_.end()) return tell_clean(dirty);
  if (is_later_incarnation(found->second.incarnation, dirty.incarnation)) return;
  found->second.wants_dirty[dirty.lane] = dirty;
}

uint64_t AntiEntropy::fetch(NodeIndex node, const SlotSet& slots) {
  Peer& peer = peers_.at(node);
  // That may take seconds, and clients get errors meanwhile.
  if (peer.round && peer.round->background) abort({}, peer);
  peer.wants_fetched.merge(slots);
  return ++peer.last_ticket;
}

uint64_t AntiEntropy::demand_slots(NodeIndex node, const SlotSet& slots) {
  if (!peers_.contains(node)) return UINT64_MAX;
  Peer& peer = peers_.at(node);
  peer.wants_slots.merge(slots);
  return fetch(node, {});
}

void AntiEntropy::peer_seen(NodeIndex node, uint32_t incarnation) {
  auto found = peers_.find(node);
  if (found == peers_.end() || !is_later_incarnation(incarnation, found->second.incarnation))
    return;
  Peer& peer = found->second;
  peer.incarnation = incarnation;
  std::erase_if(peer.wants_dirty, [&](const auto& entry) {
    return is_later_incarnation(incarnation, entry.second.incarnation);
  });
  if (!peer.round) return;
  peer.round->dirty.clear();
  abort({}, peer);
}

// What the round had to do remains wanted.
void AntiEntropy::abort(Now now, Peer& peer) {
  if (!peer.round) return;
  if (peer.round->full && !peer.round->background) peer.wants_all = true;
  for (const SlotsDirty& dirty : peer.round->dirty) {
    peer.wants_dirty.try_emplace(dirty.lane, dirty);
  }
  peer.wants_slots.merge(peer.round->demanded);
  peer.wants_fetched.merge(peer.round->fetched);
  peer.round.reset();
  peer.not_before_us = now.mono_us + kPullAgainUs;
  ++counts_.aborted;
}

void AntiEntropy::start(Now now, NodeIndex node, Peer& peer, bool background) {
  Round round;
  round.background = background;
  round.full = background || peer.wants_all;
  round.watermark = watermark_;
  round.supply = peer.supply;
  round.pace = PullPace(peer.round_trip_us);
  if (background) note_busy(now, peer, round);
  round.demanded = std::exchange(peer.wants_slots, {});
  SlotSet slots = round.demanded;
  for (const auto& [lane, dirty] : peer.wants_dirty) {
    slots.merge(dirty.slots);
    round.dirty.push_back(dirty);
  }
  peer.wants_dirty.clear();
  peer.wants_all = false;
  std::deque<Piece> pieces = pieces_of(node, round.full ? nullptr : &slots);
  stagger(node, &pieces);
  for (Piece& piece : pieces) {
    bool may_sum = piece.slots.size() > 1 && is_whole(piece.range, piece.slots.size());
    (may_sum ? round.ranges : round.pieces).push_back(std::move(piece));
  }
  round.fetched = std::exchange(peer.wants_fetched, {});
  round.ticket = peer.last_ticket;
  if (!round.fetched.empty()) {
    for (const Piece& piece : pieces_of(node, &round.fetched)) {
      for (const SlotIndex slot : piece.slots) round.differ.push_back({piece.range, slot, {}, 0});
    }
  }
  peer.round = std::move(round);
  ask_next(now, node, peer);
}

void AntiEntropy::note_busy(Now now, Peer& peer, Round& round) {
  if (now.mono_us >= peer.busy_until_us) {
    peer.busy.clear();
    peer.busy_until_us = now.mono_us + kBusyUs;
  }
  for (SlotIndex slot : std::exchange(peer.busy, {})) {
    round.busy[slot] = store_.digest(slot, kAllTokens, true).live;
  }
}

bool AntiEntropy::has_changed(const std::map<SlotIndex, Version>& versions, SlotIndex slot) const {
  const auto found = versions.find(slot);
  return found != versions.end() && found->second != store_.digest(slot, kAllTokens, true).live;
}

void AntiEntropy::keep_for_next_look(Now now, Round& round, TokenRange range,
                                     std::vector<SlotIndex>* differ) {
  if (round.look == kLooks) round.hot_until_us = now.mono_us + kHotUs;
  Piece again{range, {}};
  std::erase_if(*differ, [&](SlotIndex slot) {
    if (round.look == kLooks - 1) round.watched[slot] = store_.digest(slot, kAllTokens, true).live;
    const bool is_hot = round.look >= kLooks && now.mono_us < round.hot_until_us &&
                        has_changed(round.watched, slot) && !has_changed(round.busy, slot);
    if (round.look >= kLooks && !is_hot) return false;
    again.slots.push_back(slot);
    return true;
  });
  if (!again.slots.empty()) round.look_again.push_back(std::move(again));
}

// An empty node pulls from all racks of a data center at once. Each pull begins at another place,
// and finds that the node has the rest when it gets there. Two go towards each other, which works
// however their speeds differ.
void AntiEntropy::stagger(NodeIndex node, std::deque<Piece>* pieces) const {
  const Topology::Node& peer = topology_.node(node);
  std::vector<RackNumber> racks = topology_.dcs()[peer.dc_index].racks;
  std::erase(racks, topology_.node(self_).rack_number);
  const auto place = std::ranges::find(racks, peer.rack_number) - racks.begin();
  if (place == std::ssize(racks)) return;
  if (racks.size() > 2) {
    const auto first = pieces->begin() + std::ssize(*pieces) * place / std::ssize(racks);
    std::rotate(pieces->begin(), first, pieces->end());
  } else if (place == 1) {
    std::reverse(pieces->begin(), pieces->end());
  }
}

std::deque<AntiEntropy::Piece> AntiEntropy::pieces_of(NodeIndex node, const SlotSet* slots) const {
  std::deque<Piece> pieces;
  for (const TokenRange& range : topology_.shared_ranges(self_, node)) {
    std::vector<SlotIndex> chosen;
    for (uint32_t slot = slot_of(range.first); slot <= slot_of(range.last); ++slot) {
      auto index = static_cast<SlotIndex>(slot);
      if (slots == nullptr || slots->contains(index)) chosen.push_back(index);
      if (chosen.size() < kChunkSlots && slot < slot_of(range.last)) continue;
      if (chosen.empty()) continue;
      Token first = std::max(range.first, first_token_of(chosen.front()));
      Token last = std::min(range.last, last_token_of(chosen.back()));
      pieces.push_back({{first, last}, std::exchange(chosen, {})});
    }
  }
  return pieces;
}

void AntiEntropy::end(Now now, NodeIndex node, Peer& peer) {
  if (peer.round->lacks_states && !peer.round->background) {
    abort(now, peer);
    peer.not_before_us = now.mono_us + kRefusedAgainUs;
    return;
  }
  Round round = std::move(*peer.round);
  peer.round.reset();
  ++counts_.pulls;
  peer.ended_ticket = round.ticket;
  for (const SlotsDirty& dirty : round.dirty) tell_clean(dirty);
  const bool has_nothing = topology_.shared_ranges(self_, node).empty();
  if (round.full && !round.background && (round.has_known || has_nothing)) {
    pulled_.push_back({node, round.watermark, std::move(round.known), round.supply});
  }
  if (!round.background) return;
  background_us_ = now.mono_us + options_.background_us;
  put_off_us_ = kNever;
  if (!round.lacks_states) peer.busy = std::move(round.differed);
}

void AntiEntropy::heard(NodeIndex node, std::optional<Supply> supply, int64_t round_trip_us) {
  auto found = peers_.find(node);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  peer.round_trip_us = round_trip_us;
  peer.is_silent = !supply;
  if (supply) peer.supply = *supply;
  if (peer.round) peer.round->supply.lower_to(peer.supply);
}

void AntiEntropy::put_off(Now now) {
  put_off_us_ = std::min(put_off_us_, now.mono_us);
  if (now.mono_us - put_off_us_ > kBusyUs) return;
  background_us_ = std::max(background_us_, now.mono_us + kLooks * kNextLookUs);
  for (auto& [node, peer] : peers_) {
    if (peer.round && peer.round->background) abort(now, peer);
  }
}

bool AntiEntropy::awaits_hints() const {
  if (!takes_hints_) return false;
  return std::ranges::any_of(peers_, [](const auto& entry) {
    const Peer& peer = entry.second;
    auto has_hints = [](const auto& lane) { return lane.second.awaits_hints; };
    return peer.linked && !peer.is_silent && std::ranges::any_of(peer.wants_dirty, has_hints);
  });
}

bool AntiEntropy::background_is_due(Now now) const {
  return now.mono_us >= background_us_ &&
         std::none_of(peers_.begin(), peers_.end(),
                      [](const auto& entry) { return entry.second.round.has_value(); });
}

void AntiEntropy::handle_timeout(Now now) {
  std::erase_if(kept_, [&](const auto& entry) {
    return now.mono_us - entry.second.asked_us > 2 * options_.age.answer_max_us;
  });
  if (awaits_hints()) {
    hints_until_us_ = std::min(hints_until_us_, now.mono_us + kHintsUs);
    takes_hints_ = now.mono_us < hints_until_us_;
    for (auto& [node, peer] : peers_) abort({}, peer);
    return;
  }
  for (auto& [node, peer] : peers_) {
    if (!peer.can_be_asked()) continue;
    if (peer.round) {
      Round& round = *peer.round;
      if (round.step == Step::kPause && now.mono_us >= round.resume_us) {
        ask_next(now, node, peer);
      } else if (round.step != Step::kPause &&
                 now.mono_us - round.asked_us > options_.age.answer_max_us &&
                 !is_planted(PlantedFault::kLateAnswers)) {
        peer.window.note_late();
        abort(now, peer);
      }
    } else if (peer.wants() && now.mono_us >= peer.not_before_us) {
      start(now, node, peer, false);
    }
  }
  if (peers_.empty() || !background_is_due(now)) return;
  // The next peer in turn that can be asked, and of which nothing is demanded: a background pull
  // compares only live data, which is not enough for a demand.
  auto next = peers_.upper_bound(background_next_);
  for (size_t i = 0; i < peers_.size(); ++i) {
    if (next == peers_.end()) next = peers_.begin();
    if (next->second.can_be_asked() && next->second.allows_background && !next->second.wants()) {
      background_next_ = next->first;
      start(now, next->first, next->second, true);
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
    if (peer.round) {
      busy = true;
      const Round& round = *peer.round;
      next = std::min(next, round.step == Step::kPause
                                ? round.resume_us
                                : round.asked_us + options_.age.answer_max_us + 1);
    } else if (peer.wants()) {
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
    return peer.wants() || (peer.round && !peer.round->background);
  });
}

uint64_t AntiEntropy::Round::slots_left() const {
  uint64_t slots = differ.size() + listed.size();
  for (const Piece& piece : ranges) slots += piece.slots.size();
  for (const Piece& piece : pieces) slots += piece.slots.size();
  return slots;
}

uint64_t AntiEntropy::slots_left() const {
  uint64_t left = 0;
  for (const auto& [node, peer] : peers_) {
    if (peer.round && !peer.round->background) left += peer.round->slots_left();
  }
  return left;
}

std::vector<AntiEntropy::Demand> AntiEntropy::demands() const {
  std::vector<Demand> demands;
  for (const auto& [node, peer] : peers_) {
    Demand demand{.node = node, .can_run = peer.can_be_asked() && !awaits_hints()};
    if (peer.round && !peer.round->background) {
      demand.slots_left = peer.round->slots_left();
    } else if (peer.wants_all) {
      demand.slots_left = slots_in(topology_.shared_ranges(self_, node));
    } else if (peer.wants()) {
      SlotSet slots = peer.wants_fetched;
      for (const auto& [lane, dirty] : peer.wants_dirty) slots.merge(dirty.slots);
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
    if (peer.wants_all) text += " to pull all";
    if (!peer.wants_dirty.empty()) text += " to pull dirty slots";
    if (!peer.wants_fetched.empty()) text += " to pull damaged slots";
    if (peer.round) {
      text += peer.round->background ? " background pull, " : " pull, ";
      text +=
          std::to_string(peer.round->ranges.size() + peer.round->pieces.size()) + " pieces to go";
    }
    text += "\n";
  }
  return text;
}

}  // namespace dyno
