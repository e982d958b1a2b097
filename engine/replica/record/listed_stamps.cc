// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/listed_stamps.h"

namespace dyno {

size_t ListedStamps::Few::place_of(uint64_t key) const {
  size_t at = 0;
  while (at < count && keys[at] != key) ++at;
  return at;
}

std::pair<uint64_t, Stamp> ListedStamps::find_first(const std::array<uint64_t, 3>& keys) const {
  if (few_ == nullptr) return map_.find_first(keys);
  for (const uint64_t key : keys) {
    const size_t at = few_->place_of(key);
    if (at < few_->count) return {key, few_->stamps[at]};
  }
  return {0, 0};
}

void ListedStamps::set(uint64_t key, Stamp stamp) {
  if (!map_.empty()) return map_.set(key, stamp);
  if (few_ == nullptr) few_ = std::make_unique_for_overwrite<Few>();
  const size_t at = few_->place_of(key);
  if (at == kFewMax) return pack().set(key, stamp);
  if (at == few_->count) ++few_->count;
  few_->keys[at] = key;
  few_->stamps[at] = stamp;
}

void ListedStamps::erase(uint64_t key) {
  if (few_ == nullptr) return map_.erase(key);
  const size_t at = few_->place_of(key);
  if (at == few_->count) return;
  const size_t last = --few_->count;
  few_->keys[at] = few_->keys[last];
  few_->stamps[at] = few_->stamps[last];
}

StampMap& ListedStamps::pack() {
  if (few_ == nullptr) return map_;
  for_each([&](uint64_t key, Stamp stamp) { map_.set(key, stamp); });
  few_.reset();
  return map_;
}

}  // namespace dyno
