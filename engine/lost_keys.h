// SPDX-License-Identifier: Apache-2.0
//
// Keys that a replica has dropped because their values could not be read (cold_keys.h), until it
// has pulled what the other replicas have. Such a key must not pass for one that does not exist:
// an APPEND or a SET NX would then replace the sound copies, too. So commands on it are refused,
// and the node does not vote on it.
//
// Only hashes of names are kept, whatever the database, which takes less than the key did.
// Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <unordered_map>

#include "engine/name_hash.h"

namespace dyno {

class LostKeys {
 public:
  // Comes before the key is dropped, under its slot's lock.
  void add(std::string_view name) {
    const std::lock_guard lock(mutex_);
    numbers_[NameHash()(name)] = ++last_;
    size_.store(numbers_.size());
  }
  // Losses are numbered from 1.
  [[nodiscard]] uint64_t last() const { return last_.load(); }
  void end_until(uint64_t number) {
    const std::lock_guard lock(mutex_);
    std::erase_if(numbers_, [number](const auto& each) { return each.second <= number; });
    size_.store(numbers_.size());
  }

  [[nodiscard]] size_t size() const { return size_.load(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] bool contains(std::string_view name) const {
    if (empty()) return false;
    const std::lock_guard lock(mutex_);
    return numbers_.contains(NameHash()(name));
  }

 private:
  mutable std::mutex mutex_;
  std::unordered_map<size_t, uint64_t> numbers_;  // Guarded by mutex_.
  std::atomic<uint64_t> last_{0};
  std::atomic<size_t> size_{0};
};

}  // namespace dyno
