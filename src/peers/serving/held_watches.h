// SPDX-License-Identifier: Apache-2.0
//
// The keys that clients of other nodes watch at a leader, or on a ring without replicas. This node
// watches them itself, and gives a key a new version when it has changed. Stamps would not show a
// change that was undone, once its tombstone is purged.
//
// A version holds only until the node wins another election: it need not have seen each change
// under another leader.
//
// Nobody says when a client is done with a key, so watches are dropped when they have not been
// asked for in a while, or when there are too many. An EXEC then fails as if its key had changed.
//
// Thread-safe. Its lock comes after those of slots.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "engine/execution/context.h"
#include "engine/execution/session.h"
#include "ring/core/store.h"

namespace dyno {

class HeldWatches {
 public:
  // A watch lasts at least this long, unless later ones take more than kBytesMax.
  static constexpr int64_t kKeptMs = 600'000;
  static constexpr size_t kBytesMax = size_t{8} << 20;

  // `process` tells the versions from those of other processes.
  HeldWatches(Executor& executor, uint64_t process) : executor_(executor), process_(process) {}

  // Watches a key of the running command, which has removed it if it was expired, and returns its
  // version.
  [[nodiscard]] Version watch(Context& context, std::string_view name, uint64_t elections);
  // Whether the key is known to have that version still.
  [[nodiscard]] bool holds(int db, const std::string& name, Version version,
                           uint64_t elections) const;
  // Regularly: drops old watches.
  void look(int64_t now_ms);
  [[nodiscard]] size_t size() const;

 private:
  struct Watch {
    Session session;  // Watches only this key.
    uint64_t number = 0;

    [[nodiscard]] bool is_valid() const {
      return session.watch != nullptr && !session.watch->touched.load();
    }
  };
  using Watches = std::map<std::pair<int, std::string>, Watch>;

  void drop_older();

  Executor& executor_;
  const uint64_t process_;
  mutable std::mutex mutex_;
  Watches newer_;  // Guarded by mutex_, as is what follows.
  Watches older_;
  size_t newer_bytes_ = 0;
  int64_t newer_until_ms_ = 0;  // When they become the older ones; 0: set by the next look().
  uint64_t last_number_ = 0;
};

}  // namespace dyno
