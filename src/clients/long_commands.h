// SPDX-License-Identifier: Apache-2.0
//
// A long command keeps a thread of its own (src/network/loop_drivers.h), and threads are limited.
// This is what those who start commands need to know of that. Thread-safe.
#pragma once

#include <atomic>

#include "engine/execution/command.h"

namespace dyno {

class Executor;

// Whether the command may have to wait for a slot, or keep others from many, for long.
[[nodiscard]] bool may_take_long(Executor& executor, Args args, bool in_multi);

class LongCommands {
 public:
  [[nodiscard]] static bool exist() { return any.load(std::memory_order_relaxed); }
  static void set_exist(bool exist) { any.store(exist, std::memory_order_relaxed); }
  // Commands that may take long are to be held back.
  [[nodiscard]] static bool are_crowded() { return crowded.load(std::memory_order_relaxed); }
  // Returns what was true before.
  static bool set_crowded(bool are_crowded) { return crowded.exchange(are_crowded); }

 private:
  static inline std::atomic<bool> any{false};
  static inline std::atomic<bool> crowded{false};
};

}  // namespace dyno
