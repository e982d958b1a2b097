// SPDX-License-Identifier: Apache-2.0
//
// Keeps a collection of a durable node small enough for its record on disk, which a restart reads
// as one frame (kFrameBytesMax).
//
// Measuring a large collection takes milliseconds. So a thread measures the keys of a write only at
// a random byte in every 32 MB or so that it writes, and keys that are found full are remembered.
// The gap between the two limits has room for what that overlooks. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "engine/execution/context.h"

namespace dyno {

class CollectionLimit {
 public:
  // Whether the running command may take a collection beyond the limit. Its keys are locked.
  [[nodiscard]] bool is_exceeded_by(Context& context, int db);

 private:
  [[nodiscard]] bool is_full(const Entry* collection, uint64_t added_bytes, bool measures);

  std::atomic<bool> has_full_{false};
  std::mutex mutex_;
  // By database and name: how many elements it had then. Guarded by mutex_.
  std::map<std::pair<int, std::string>, uint64_t> full_;
};

}  // namespace dyno
