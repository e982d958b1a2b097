// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/unreadable_keys.h"

#include <algorithm>
#include <utility>

#include "engine/keyspace/name_hash.h"

namespace dyno {

void UnreadableKeys::note_failure(SlotIndex slot, int db, std::string_view name, bool may_pass,
                                  int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (failures_.size() >= kCountMax) failures_.clear();
  const Failure first{State::kFailing, now_ms + kPatienceMs};
  Failure& failure = failures_.try_emplace({slot, db, NameHash()(name)}, first).first->second;
  size_.store(failures_.size());
  failure.last_ms = now_ms;
  const bool is_new_damage = failure.state == State::kFailing && !may_pass;
  if (failure.state >= State::kDue || (now_ms < failure.due_ms && !is_new_damage)) return;
  failure = {State::kDue, now_ms + kRestMs, now_ms};
  has_due_ = true;
}

void UnreadableKeys::remove(SlotIndex slot, int db, std::string_view name) {
  if (size() == 0) return;
  const std::lock_guard lock(mutex_);
  failures_.erase({slot, db, NameHash()(name)});
  size_.store(failures_.size());
}

void UnreadableKeys::note_progress(SlotIndex slot, int db, std::string_view name) {
  if (state_of(slot, db, name) == State::kFailing) remove(slot, db, name);
}

void UnreadableKeys::expire(int64_t now_ms) {
  if (size() == 0) return;
  const std::lock_guard lock(mutex_);
  if (now_ms - expired_ms_ < kRestMs) return;
  expired_ms_ = now_ms;
  std::erase_if(failures_,
                [now_ms](const auto& each) { return now_ms - each.second.last_ms > kKeptMs; });
  size_.store(failures_.size());
}

void UnreadableKeys::clear() {
  const std::lock_guard lock(mutex_);
  failures_.clear();
  size_.store(0);
}

std::vector<SlotIndex> UnreadableKeys::begin_replacing() {
  const std::lock_guard lock(mutex_);
  std::vector<SlotIndex> slots;
  if (!std::exchange(has_due_, false)) return slots;
  for (auto& [key, failure] : failures_) {
    if (failure.state != State::kDue) continue;
    failure.state = State::kReplacing;
    slots.push_back(std::get<SlotIndex>(key));
  }
  return slots;
}

void UnreadableKeys::end_replacing() {
  const std::lock_guard lock(mutex_);
  for (auto& [key, failure] : failures_) {
    if (failure.state == State::kReplacing) failure.state = State::kBroken;
  }
}

auto UnreadableKeys::state_of(SlotIndex slot, int db, std::string_view name) const -> State {
  if (size() == 0) return State::kSound;
  const std::lock_guard lock(mutex_);
  const auto found = failures_.find({slot, db, NameHash()(name)});
  return found == failures_.end() ? State::kSound : found->second.state;
}

bool UnreadableKeys::has_broken(SlotIndex slot) const {
  if (size() == 0) return false;
  const std::lock_guard lock(mutex_);
  return std::any_of(failures_.lower_bound({slot, 0, 0}), failures_.lower_bound({slot + 1, 0, 0}),
                     [](const auto& each) { return each.second.state >= State::kBroken; });
}

}  // namespace dyno
