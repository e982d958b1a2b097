// SPDX-License-Identifier: Apache-2.0
//
// Decides who has the loop when a command is long (src/network/loop_drivers.h): the thread that
// runs the command, or one that takes over. A counter is odd while a command runs, and whichever of
// the two advances it first drives the loop from then on.
#pragma once

#include <atomic>
#include <cstdint>

#include "engine/execution/session.h"
#include "engine/keyspace/slot_lock.h"

namespace dyno {

class Client;

class CommandTurn {
 public:
  enum class End : uint8_t {
    kBrief,      // Nobody could have taken over.
    kKept,       // It may have taken long.
    kTakenOver,  // The caller must touch nothing of the loop any more.
  };

  // Commands with so short a name and so few arguments are never long: GET, SET, DEL and TTL of one
  // key.
  [[nodiscard]] static bool is_short(Args args) {
    return args[0].size() == 3 &&
           (args.size() == 2 || (args.size() == 3 && (args[0][0] | 32) == 's'));
  }

  // Calls `command`, during which the loop may pass to another thread. `client` is null for a
  // command of the lane.
  template <class Command>
  [[nodiscard, gnu::always_inline]] End run(Client* client, bool is_short, const Command& command) {
    const uint64_t turn = number() + 1;
    running_ = client;
    if (is_short) {
      // It skips the atomic exchange, unless it has to wait for a command that may be long.
      const SleepMark mark(&number_, turn);
      command();
      if (!mark.is_set()) [[likely]]
        return End::kBrief;
    } else {
      number_.store(turn, std::memory_order_release);
      command();
    }
    return end(turn) ? End::kKept : End::kTakenOver;
  }

  // Any thread. Odd while a command runs; changes with each that may be long.
  [[nodiscard]] uint64_t number() const { return number_.load(std::memory_order_relaxed); }
  // Any thread. False if the command of that turn is over; otherwise the caller has the loop.
  [[nodiscard]] bool take_over(uint64_t turn) { return end(turn); }
  // Whose command that is, for the thread that has taken over.
  [[nodiscard]] Client* running() const { return running_; }

 private:
  [[nodiscard]] bool end(uint64_t turn) {
    return number_.compare_exchange_strong(turn, turn + 1, std::memory_order_acq_rel);
  }

  std::atomic<uint64_t> number_{0};
  Client* running_ = nullptr;
};

}  // namespace dyno
