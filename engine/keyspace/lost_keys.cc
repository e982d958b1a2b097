// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/lost_keys.h"

#include <algorithm>
#include <utility>

namespace dyno {

void LostKeys::add(Name name, uint64_t latest) {
  const std::lock_guard lock(mutex_);
  numbers_[std::move(name)] = ++last_;
  latest_ = std::max(latest_, latest);
  size_.store(numbers_.size());
}

LostKeys::Summary LostKeys::summary() const {
  const std::lock_guard lock(mutex_);
  Summary summary{last_, latest_, {}};
  for (auto at = numbers_.begin(); at != numbers_.end();) {
    summary.slots.push_back(std::get<SlotIndex>(at->first));
    at = numbers_.lower_bound(first_of(summary.slots.back() + 1));
  }
  return summary;
}

std::vector<LostKeys::Name> LostKeys::names_until(SlotIndex slot, uint64_t number,
                                                  size_t count_max) const {
  const std::lock_guard lock(mutex_);
  std::vector<Name> names;
  const auto end = numbers_.lower_bound(first_of(slot + 1));
  for (auto at = numbers_.lower_bound(first_of(slot)); at != end && names.size() < count_max;
       ++at) {
    if (at->second <= number) names.push_back(at->first);
  }
  return names;
}

bool LostKeys::remove(const Name& name, uint64_t number) {
  const std::lock_guard lock(mutex_);
  const auto found = numbers_.find(name);
  if (found == numbers_.end() || found->second > number) return false;
  numbers_.erase(found);
  size_.store(numbers_.size());
  return true;
}

bool LostKeys::contains(SlotIndex slot, std::string_view name) const {
  if (empty()) return false;
  const std::lock_guard lock(mutex_);
  const auto at = numbers_.lower_bound(first_of(slot, name));
  return at != numbers_.end() && std::get<std::string>(at->first) == name;
}

bool LostKeys::has_any(SlotIndex slot) const {
  if (empty()) return false;
  const std::lock_guard lock(mutex_);
  const auto at = numbers_.lower_bound(first_of(slot));
  return at != numbers_.end() && std::get<SlotIndex>(at->first) == slot;
}

}  // namespace dyno
