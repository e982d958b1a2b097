// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/reservations.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// If a node dies, its reservations must end before the requests that wait for them do.
constexpr int64_t kFirstUsMax = 800 * kMicrosPerMs;
// The same after one slow answer, which may be due to a pause.
constexpr int64_t kSecondUsMax = 1200 * kMicrosPerMs;
// How long a slow write is remembered.
constexpr int64_t kSlowUs = 60'000 * kMicrosPerMs;

Reservations::Grant later_of(Reservations::Grant a, Reservations::Grant b) {
  return {std::max(a.turn, b.turn), std::max(a.end_us, b.end_us)};
}

}  // namespace

int64_t Reservations::reserve(Now now, std::span<const Token> tokens, Asker asker, int64_t for_us,
                              int64_t asked_us) {
  if (is_planted(PlantedFault::kNoReservations)) return 1;
  const std::lock_guard lock(mutex_);
  if (slots_.empty()) slots_.resize(kSlotCount);
  const int64_t until_us = now.mono_us + std::clamp<int64_t>(for_us, 0, kLongestUs);
  const auto is_free = [&](Token token) { return is_free_for(now, slots_[slot_of(token)], asker); };
  if (!std::ranges::all_of(tokens, is_free)) {
    for (Token token : tokens) {
      Claim& claim = slots_[slot_of(token)].claim;
      if (!claim.is_before(now, asker)) claim = {asker, until_us, asked_us};
    }
    return 0;
  }
  ++turn_;
  for (Token token : tokens) grant(now, slots_[slot_of(token)], asker, until_us, asked_us);
  return turn_;
}

bool Reservations::is_free_for(Now now, const Slot& slot, Asker asker) const {
  const bool is_others = slot.holder.rack != asker.rack && now.mono_us < slot.until_us;
  if (is_planted(PlantedFault::kNoClaims)) return !is_others;
  const bool yields = slot.holder.rack == own_ && slot.running == 0 && asker < slot.holder;
  const bool is_claimed = slot.claim.asker.rack != asker.rack && slot.claim.is_before(now, asker);
  return !is_claimed && (!is_others || yields);
}

void Reservations::grant(Now now, Slot& slot, Asker asker, int64_t until_us, int64_t asked_us) {
  slot.claim.end_for(asker);
  // Another lane's question may have overtaken this one.
  const bool is_renewed = slot.holder.rack == asker.rack && now.mono_us < slot.until_us;
  slot.asked_us = is_renewed ? std::max(slot.asked_us, asked_us) : asked_us;
  // A renewal never shortens what another write of that rack relies on.
  slot.until_us = is_renewed ? std::max(slot.until_us, until_us) : until_us;
  if (slot.holder.rack != asker.rack)
    slot.before = later_of(slot.before, std::exchange(slot.grant, {}));
  slot.grant = later_of(slot.grant, {turn_, slot.until_us});
  slot.holder = is_renewed ? std::min(slot.holder, asker) : asker;
  last_end_us_.store(std::max(last_end_us_.load(), slot.until_us));
}

Reservations::Grant Reservations::rival(std::span<const Token> tokens, RackNumber rack) {
  const std::lock_guard lock(mutex_);
  Grant last;
  if (slots_.empty()) return last;
  for (Token token : tokens) {
    const Slot& slot = slots_[slot_of(token)];
    last = later_of(last, slot.before);
    if (slot.holder.rack != rack) last = later_of(last, slot.grant);
  }
  return last;
}

void Reservations::unclaim(std::span<const Token> tokens, Asker asker) {
  const std::lock_guard lock(mutex_);
  if (slots_.empty()) return;
  for (Token token : tokens) slots_[slot_of(token)].claim.end_for(asker);
}

void Reservations::release(Now now, SlotIndex slot, RackNumber rack, int64_t asked_us) {
  const std::lock_guard lock(mutex_);
  if (slots_.empty()) return;
  Slot& held = slots_[slot];
  if (held.claim.asker.rack == rack && held.claim.asked_us <= asked_us) held.claim.until_us = 0;
  if (held.holder.rack != rack || held.asked_us > asked_us) return;
  held.until_us = 0;
  held.grant.end_us = std::min(held.grant.end_us, now.mono_us);
}

int64_t Reservations::first_us(Now now, std::span<const Token> tokens) {
  const std::lock_guard lock(mutex_);
  int64_t for_us = kFirstUs;
  if (slots_.empty()) return for_us;
  for (Token token : tokens) {
    const Slot& slot = slots_[slot_of(token)];
    if (now.mono_us < slot.slow_until_us) for_us = std::max(for_us, slot.slow_us);
  }
  return for_us;
}

// Doubling alone would take many round trips just where they are long.
int64_t Reservations::longer_us(int64_t for_us, int64_t took_us) {
  return std::min(std::max(2 * for_us, std::min(3 * took_us, kSecondUsMax)), kLongestUs);
}

void Reservations::needed(Now now, std::span<const Token> tokens, int64_t took_us) {
  if (2 * took_us <= kFirstUs) return;
  const std::lock_guard lock(mutex_);
  for (Token token : tokens) {
    Slot& slot = slots_[slot_of(token)];
    slot.slow_us = std::min(2 * took_us, kFirstUsMax);
    slot.slow_until_us = now.mono_us + kSlowUs;
  }
}

int64_t Reservations::ask(Now now, std::span<const Token> tokens) {
  const std::lock_guard lock(mutex_);
  if (slots_.empty()) slots_.resize(kSlotCount);
  last_asked_us_ = std::max(last_asked_us_ + 1, now.mono_us);
  for (Token token : tokens) asking_.emplace(slot_of(token), last_asked_us_);
  return last_asked_us_;
}

std::vector<Unreserve> Reservations::ended(std::span<const Token> tokens, int64_t asked_us) {
  const std::lock_guard lock(mutex_);
  std::vector<Unreserve> releases;
  Unreserve unused{last_asked_us_, {}};
  for (Token token : tokens) {
    const SlotIndex index = slot_of(token);
    if (asking_.erase({index, asked_us}) == 0) continue;  // Another key of the same slot.
    const auto first = asking_.lower_bound({index, 0});
    if (first == asking_.end() || first->first != index) {
      Slot& slot = slots_[index];
      if (slot.holder.rack == own_ && slot.running == 0) slot.until_us = 0;
      unused.slots.push_back(index);
    } else if (first->second > asked_us) {
      const int64_t until_us = first->second - 1;
      if (releases.empty() || releases.back().asked_us != until_us)
        releases.push_back({until_us, {}});
      releases.back().slots.push_back(index);
    }
  }
  if (!unused.slots.empty()) releases.push_back(std::move(unused));
  return releases;
}

bool Reservations::run(std::span<const Token> tokens, int64_t turn, int64_t until_us) {
  const std::lock_guard lock(mutex_);
  const bool is_own = std::all_of(tokens.begin(), tokens.end(), [&](Token token) {
    const Slot& slot = slots_[slot_of(token)];
    return slot.holder.rack == own_ && slot.before.turn < turn;
  });
  if (!is_own) return false;
  for (Token token : tokens) {
    Slot& slot = slots_[slot_of(token)];
    ++slot.running;
    slot.until_us = std::max(slot.until_us, until_us);
  }
  return true;
}

bool Reservations::is_lost(std::span<const Token> tokens) {
  const std::lock_guard lock(mutex_);
  return std::any_of(tokens.begin(), tokens.end(),
                     [this](Token token) { return slots_[slot_of(token)].holder.rack != own_; });
}

void Reservations::ran(std::span<const Token> tokens) {
  const std::lock_guard lock(mutex_);
  for (Token token : tokens) {
    Slot& slot = slots_[slot_of(token)];
    if (--slot.running == 0 && slot.holder.rack == own_) slot.until_us = 0;
  }
}

}  // namespace dyno
