// SPDX-License-Identifier: Apache-2.0
//
// The places of blocking commands in the queues of this node's keys, between two slices of their
// wait (WaitPlace). For one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>

#include "engine/execution/executor.h"
#include "engine/keyspace/slot_side.h"

namespace dyno {

class KeptPlaces {
 public:
  explicit KeptPlaces(Executor& executor) : executor_(executor) {}

  // A client that has not come back in time has gone, or was served by another node. REQUIRES: the
  // waiter is kAway.
  void keep(int64_t until_ms, uint64_t id, std::shared_ptr<Waiter> waiter);
  // For Session::former_waiter; null if there is none.
  [[nodiscard]] std::shared_ptr<Waiter> find(uint64_t id) const;
  // A request of that command has ended. If it has taken an element or `leaves`, those behind it go
  // on.
  void note_visit(uint64_t id, bool leaves);
  void give_up_old(int64_t now_ms);

 private:
  struct Kept {
    int64_t until_ms = 0;
    uint64_t id = 0;
    std::shared_ptr<Waiter> waiter;
  };

  void give_up(uint64_t id, const std::shared_ptr<Waiter>& waiter);

  Executor& executor_;
  std::deque<Kept> kept_;  // The oldest first.
  std::unordered_map<uint64_t, std::shared_ptr<Waiter>> latest_;
};

}  // namespace dyno
