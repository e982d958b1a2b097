// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator in which large writes wait for room in a window (write_window.h).
//
// Writes wait only while their window is full: the room of one that has ended is freed in
// begin_queued() alone, which gives it to the oldest first.
#include <utility>

#include "ring/coordinator.h"

namespace dyno {

// A request without a deadline, or one that may block, would keep its room for any length of time.
bool Coordinator::needs_window(const Operation& op, NodeIndex node) const {
  const Request& request = op.request;
  return op.bytes >= options_.writes.large_bytes && request.runs_once() &&
         request.deadline_us != kNever && !request.is_withdrawable &&
         (node != self_ || is_quorum(request.level));
}

bool Coordinator::enter_window(Now now, uint64_t id, Operation& op, NodeIndex node) {
  leave_window(op);
  if (!needs_window(op, node)) return true;
  WriteQueue& queue =
      write_queues_.try_emplace({node, op.request.level}, options_.writes).first->second;
  if (queue.window.has_room()) {
    queue.window.note_begin(op.bytes);
    op.place = {&queue, op.bytes, now.mono_us, op.request.deadline_us};
    return true;
  }
  op.phase = Phase::kQueued;
  op.asked_us = now.mono_us;
  queue.waiting.push_back(id);
  ++counts_.queued;
  return false;
}

void Coordinator::leave_window(Operation& op) {
  if (op.place.queue != nullptr) vacated_.push_back(std::exchange(op.place, {}));
}

void Coordinator::begin_queued(Now now) {
  const WindowPlace place = vacated_.front();
  vacated_.pop_front();
  auto& [window, waiting] = *place.queue;
  window.note_end(place.bytes, now.mono_us - place.since_us, now.mono_us >= place.deadline_us);
  while (window.has_room() && !waiting.empty()) {
    const uint64_t id = waiting.front();
    waiting.pop_front();
    Operation* op = operations_.find(id);
    if (op == nullptr) continue;
    const int64_t left_us = op->request.deadline_us - now.mono_us;
    if (window.is_worth_beginning(now.mono_us - op->asked_us, left_us)) {
      start(now, id, *op);
    } else {
      refuse_queued(id);
    }
  }
}

void Coordinator::refuse_queued(uint64_t id) {
  finish(id, Outcome::kNotApplied, error("TRYAGAIN too many large writes wait for other nodes"));
}

}  // namespace dyno
