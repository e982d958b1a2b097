// SPDX-License-Identifier: Apache-2.0
//
// Finds the undo logs (undo_log.h) of a replica by their keys, for everything but their own
// transactions that may change those keys. Thread-safe. Keys are given by Replica::key_hash(), and
// their slots are locked.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <vector>

namespace dyno {

class UndoLog;

class UndoLogs : public std::enable_shared_from_this<UndoLogs> {
 public:
  // Stands for all keys, after a flush.
  static constexpr uint64_t kAllKeys = 0;

  [[nodiscard]] bool empty() const { return count_.load(std::memory_order_acquire) == 0; }
  // Memory may have writes of the key that the disk must not get, and lacks. So its value must not
  // leave memory, and nothing may be written or collected by its state.
  [[nodiscard]] bool covers(uint64_t key_hash) const { return !empty() && !of(key_hash).empty(); }
  // Without a key: all.
  [[nodiscard]] std::vector<std::shared_ptr<UndoLog>> of(std::optional<uint64_t> key_hash) const;
  // Something has happened to the key, or to any, that their rollbacks cannot allow for.
  void give_up(std::optional<uint64_t> key_hash) const;

  void add(uint64_t key_hash, UndoLog& log);
  void erase(uint64_t key_hash, const UndoLog& log);

 private:
  struct Listed {
    const UndoLog* log;
    std::weak_ptr<UndoLog> shared;
  };

  std::atomic<size_t> count_{0};
  mutable std::mutex mutex_;  // Guards by_key_. After that of a log.
  std::unordered_multimap<uint64_t, Listed> by_key_;
};

}  // namespace dyno
