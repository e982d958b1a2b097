// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/proposals/participant.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"
#include "ring/core/machine.h"
#include "ring/core/planted_fault.h"

namespace dyno {

Participant::~Participant() {
  for (const Joined& each : joined_) {
    if (each.intent != nullptr) each.intent->abort(WriteIntent::State::kOpen);
  }
}

std::vector<Participant::Joined> Participant::joined() const {
  const std::lock_guard lock(mutex_);
  return joined_;
}

bool Participant::join(const LeaderStates& leader_states, std::span<const RequestKey> keys) {
  const std::lock_guard lock(mutex_);
  for (const RequestKey& key : keys) {
    const auto covers = [&](const SharedLeaderState& each) {
      return each->group().covers(key.token);
    };
    const auto leader_state = std::ranges::find_if(leader_states.all, covers);
    if (leader_state == leader_states.all.end()) return false;
    const auto known = std::ranges::find_if(joined_, covers, &Joined::leader_state);
    if (known == joined_.end()) {
      joined_.push_back({*leader_state});
    } else if (known->leader_state != *leader_state) {
      return false;
    }
  }
  return true;
}

bool Participant::join_all(const LeaderStates& leader_states) {
  std::vector<RequestKey> keys;
  for (const SharedLeaderState& each : leader_states.all) {
    keys.push_back({.token = each->group().ranges.front().first});
  }
  return join(leader_states, keys);
}

bool Participant::is_intact(const LeaderStates* leader_states) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(joined_, [leader_states](const Joined& each) {
    return each.leader_state->is_leading() &&
           (leader_states == nullptr || contains(leader_states->all, each.leader_state));
  });
}

LockStanding Participant::standing(int64_t now_us, uint32_t epoch) const {
  LockStanding standing{.lease_us = INT32_MAX};
  const std::lock_guard lock(mutex_);
  for (const auto& [leader_state, intent] : joined_) {
    standing.lease_us =
        std::min(standing.lease_us, std::max(leader_state->lease_us(), now_us) - now_us);
    standing.groups.push_back(
        {{leader_state->group().id, leader_state->term(), epoch}, intent != nullptr});
  }
  return standing;
}

std::shared_ptr<BeforeImages> Participant::images(EntryStore& store) {
  const std::lock_guard lock(mutex_);
  if (images_ == nullptr) images_ = store.keep_images();
  return images_;
}

SharedIntent Participant::intent_in(const LeaderState& leader_state) {
  const std::lock_guard lock(mutex_);
  const auto is_it = [&](const Joined& each) { return each.leader_state.get() == &leader_state; };
  const auto found = std::ranges::find_if(joined_, is_it);
  DYNO_CHECK(found != joined_.end());
  if (found->intent == nullptr)
    found->intent = WriteIntent::open(id_, found->leader_state, logs_, pin_);
  return found->intent;
}

void Participant::hold(std::vector<std::function<void()>> sends) {
  const std::vector<Joined> all = joined();
  if (!all.empty()) intent_in(*all.front().leader_state)->hold(std::move(sends));
}

int64_t Participant::exchange_expiry(const RequestKey& key, Expiry expiry) {
  const std::lock_guard lock(mutex_);
  const auto noted = deadlines_.extract({key.db, key.name});
  const Expiry former = noted.empty() ? Expiry() : noted.mapped();
  expiry.of_field_ms = std::min(expiry.of_field_ms, former.of_field_ms);
  if (std::min(expiry.of_key_ms, expiry.of_field_ms) != INT64_MAX) {
    deadlines_[{key.db, key.name}] = expiry;
  }
  return std::min(former.of_key_ms, former.of_field_ms);
}

void Participant::prepare(const GroupTerm& decider, int64_t now_us, CommitWait* commit_wait) {
  for (const auto& [leader_state, intent] : joined()) {
    if (leader_state->group().id == decider.group) continue;
    commit_wait->note_read(*leader_state, 0, now_us);
    if (intent == nullptr || intent->state() != WriteIntent::State::kOpen) continue;
    intent->prepare(decider);
    if (!is_planted(PlantedFault::kDecidesUnprepared))
      commit_wait->note_seen(*leader_state, intent->index());
  }
}

bool Participant::is_decider(const GroupTerm& decider) const {
  const std::lock_guard lock(mutex_);
  return !joined_.empty() && joined_.front().leader_state->group().id == decider.group &&
         joined_.front().leader_state->term() == decider.term;
}

bool Participant::is_rival_of(const GroupTerm& decider) const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(joined_, [&](const Joined& each) {
    return each.leader_state->group().id == decider.group &&
           each.leader_state->term() != decider.term;
  });
}

SharedIntent Participant::decide(WriteIntent::Commit commit, CommitWait* commit_wait) {
  const Joined first = joined().front();
  commit_wait->note_read(*first.leader_state, 0, commit.now_us);
  if (first.intent == nullptr && commit.participants.empty()) return nullptr;
  SharedIntent intent = intent_in(*first.leader_state);
  commit.from = WriteIntent::State::kOpen;
  if (!intent->commit(std::move(commit))) return nullptr;
  commit_wait->note_written(*first.leader_state, intent->index());
  return intent;
}

}  // namespace dyno
