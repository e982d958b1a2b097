// SPDX-License-Identifier: Apache-2.0
//
// Makes large writes wait for room in a window (write_window.h).
//
// Writes wait only while their window is full: the room of one that has ended is freed in
// hand_on() alone. The oldest gets it, unless that is *late*: half of its time is gone. Under
// lasting overload the oldest is always about to time out. So late ones get only the room that no
// other wants, the newest first (Maurer, "Fail at Scale", 2015: adaptive LIFO).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "ring/coordinator/operation_table.h"
#include "ring/coordinator/replica_selector.h"
#include "ring/coordinator/write_window.h"

namespace dyno {

struct WriteQueue {
  explicit WriteQueue(const WriteWindowLimits& limits) : window(limits) {}

  WriteWindow window;
  // In the order of their arrival, with some that have ended.
  std::deque<uint64_t> waiting;
  std::deque<uint64_t> late;
};

class WriteThrottle {
 public:
  WriteThrottle(const WriteWindowLimits& limits, const ReplicaSelector& replicas,
                OperationTable& operations, CoordinatorCounts& counts)
      : limits_(limits), replicas_(replicas), operations_(operations), counts_(counts) {}

  // The request is about to run at that node. False: it is queued instead.
  [[nodiscard]] bool admit(Now now, Operation& op, NodeIndex node);
  // It needs its room no longer, if it has any.
  void leave(Operation& op) {
    if (op.write.room.queue != nullptr) vacated_.push_back(std::exchange(op.write.room, {}));
  }

  [[nodiscard]] bool has_vacated() const { return !vacated_.empty(); }
  // Frees the room that was left first, and calls start(op) for queued writes while it lasts.
  // REQUIRES: has_vacated().
  void hand_on(Now now, auto start) {
    WriteQueue& queue = free_first(now);
    while (Operation* op = take_next(now, queue)) start(*op);
  }

 private:
  // The writes that share a window. Those for a far data center must not hold up the others.
  struct WriteClass {
    NodeIndex node = kNoNode;  // Runs them.
    Level level = Level::kDcOne;
    int size_class = 0;

    auto operator<=>(const WriteClass&) const = default;
  };

  [[nodiscard]] static bool is_late(Now now, const Operation& op);
  [[nodiscard]] bool needs_window(const Operation& op, NodeIndex node) const;
  WriteQueue& free_first(Now now);
  [[nodiscard]] Operation* take_next(Now now, WriteQueue& queue);

  const WriteWindowLimits limits_;
  const ReplicaSelector& replicas_;
  OperationTable& operations_;
  CoordinatorCounts& counts_;
  std::map<WriteClass, WriteQueue> queues_;
  std::deque<WriteState::Room> vacated_;
};

}  // namespace dyno
