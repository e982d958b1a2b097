// SPDX-License-Identifier: Apache-2.0
//
// The keys that a write gives reason to log anew. Until the files are compacted, reading a key back
// takes time and memory for all of its history: each patch of a string, and each element that a
// clear has removed.
//
// A reason has a budget, and the key is logged anew if its state takes no more bytes than that. So
// rewriting costs a share of what the history has cost. Removals of single elements are left to
// collection (key_collect.cc).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replica/key_state.h"
#include "engine/replica/replica.h"

namespace dyno {

// Not thread-safe. REQUIRES: the keys' slots stay locked from the note until run().
class LogRewrites {
 public:
  void note_patch(int db, std::string_view name, const Fact& patch);
  // Called while the key still has its value.
  void note_clear(const KeyState& state);
  // Called when the write is in the log, and no KeyState is open. Forgets the keys.
  void run(Replica& replica, int64_t unix_ms) {
    if (!budgets_.empty()) rewrite(replica, unix_ms);
  }

 private:
  void note(int db, std::string_view name, size_t budget_bytes);
  void rewrite(Replica& replica, int64_t unix_ms);

  std::map<std::pair<int, std::string>, size_t> budgets_;  // By database and name.
};

// Whether the key's value takes no more memory than that, and is small enough to be logged anew
// while its slot is locked.
[[nodiscard]] bool is_quick_to_log(const Keyspace& keyspace, int db, std::string_view name,
                                   size_t bytes_max = SIZE_MAX);

}  // namespace dyno
