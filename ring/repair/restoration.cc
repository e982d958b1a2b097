// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/restoration.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

Restoration::Restoration(const Topology& topology, NodeIndex self, LossStore& store,
                         StoreClock& clock, AntiEntropy& anti_entropy, PeerOf peer_of)
    : topology_(topology),
      self_(self),
      store_(store),
      clock_(clock),
      anti_entropy_(anti_entropy),
      peer_of_(std::move(peer_of)) {}

void Restoration::follow() {
  for (std::optional<Fetch>* fetch : {&unreadable_, &lost_, &doubted_, &undone_}) {
    if (*fetch) *fetch = make_fetch((*fetch)->slots, (*fetch)->after);
  }
}

void Restoration::advance(Now now) {
  replace_unreadable(now);
  if (!lost_) begin_losses(now);
  if (lost_ && pursue(now, *lost_)) end_losses(now);
  if (!doubted_) doubted_ = make_fetch(std::exchange(anti_entropy_.damage().doubted, {}));
  if (doubted_ && pursue(now, *doubted_)) doubted_.reset();
  anti_entropy_.damage().is_fetching_doubted = doubted_.has_value();
  if (SlotSet& undone = anti_entropy_.damage().undone; !undone.empty()) {
    if (undone_) undone.merge(undone_->slots);
    undone_ = make_fetch(std::exchange(undone, {}), clock_.clock());
  }
  if (undone_ && pursue(now, *undone_)) undone_.reset();
}

Stamp Restoration::limit_claims(Stamp claimed) {
  if (!doubted_ && anti_entropy_.damage().doubted.empty()) {
    claims_max_.reset();
    return std::numeric_limits<Stamp>::max();
  }
  if (!claims_max_) claims_max_ = claimed;
  return *claims_max_;
}

auto Restoration::make_fetch(const SlotSet& slots, Stamp after) const -> std::optional<Fetch> {
  if (slots.empty()) return std::nullopt;
  Fetch fetch{slots, after, {}};
  for (const NodeIndex node : topology_.node(self_).sharers) {
    if (anti_entropy_.shares_any(node, slots)) fetch.sources[node] = {};
  }
  return fetch;
}

bool Restoration::pursue(Now now, Fetch& fetch) {
  bool has_all = true;
  for (auto& [node, source] : fetch.sources) {
    auto& [ticket, up_since_us] = source;
    const Peer peer = peer_of_(node);
    if (!peer.is_needed && peer.state <= NodeState::kLoading) continue;
    up_since_us = peer.state == NodeState::kDown ? kNever : std::min(up_since_us, now.mono_us);
    const bool is_ready =
        !peer.is_needed || peer.known >= fetch.after || now.mono_us - kPatienceUs >= up_since_us;
    if (ticket == 0 && is_ready) ticket = anti_entropy_.fetch(node, fetch.slots);
    has_all &= ticket != 0 && anti_entropy_.has_fetched(node, ticket);
  }
  return has_all;
}

void Restoration::replace_unreadable(Now now) {
  const bool do_all_serve =
      std::ranges::all_of(topology_.node(self_).sharers, [this](NodeIndex node) {
        const Peer peer = peer_of_(node);
        return !peer.is_needed || peer.state > NodeState::kLoading;
      });
  if (!unreadable_ && do_all_serve) unreadable_ = make_fetch(store_.begin_replacing());
  if (!unreadable_ || (do_all_serve && !pursue(now, *unreadable_))) return;
  store_.end_replacing();
  unreadable_.reset();
}

void Restoration::begin_losses(Now now) {
  const LossStore::Lost lost = store_.lost();
  if (std::exchange(last_lost_, lost.last) == lost.last && now.mono_us < rests_until_us_) return;
  lost_ = make_fetch(lost.slots, is_planted(PlantedFault::kRestoresAtOnce) ? 0 : lost.latest);
  if (!lost_) return;
  anti_entropy_.damage().reported.clear();
  anti_entropy_.damage().omitted.clear();
  // They may not hear in time that their tombstones are needed.
  for (const auto& [node, source] : lost_->sources) (void)anti_entropy_.fetch(node, lost.slots);
}

void Restoration::end_losses(Now now) {
  constexpr size_t kKeysAtOnce = 4096;
  const PeerDamage& damage = anti_entropy_.damage();
  size_t keys_left = kKeysAtOnce;
  for (SlotIndex slot = 0; slot < kSlotCount; ++slot) {
    if (!lost_->slots.contains(slot) || damage.omitted.contains(slot)) continue;
    if (!store_.end_losses(slot, last_lost_, !damage.reported.contains(slot), &keys_left)) return;
  }
  lost_.reset();
  rests_until_us_ = now.mono_us + kRestUs;
}

}  // namespace dyno
