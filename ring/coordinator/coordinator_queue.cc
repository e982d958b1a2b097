// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator in which large writes wait for room in a window (write_window.h).
//
// Writes wait only while their window is full: the room of one that has ended is freed in
// begin_queued() alone. The oldest gets it, unless that is *late*: half of its time is gone. Under
// lasting overload the oldest is always about to time out. So late ones get only the room that no
// other wants, the newest first (Maurer, "Fail at Scale", 2015: adaptive LIFO).
#include <utility>

#include "ring/coordinator/coordinator.h"

namespace dyno {

bool Coordinator::is_late(Now now, const Operation& op) {
  return op.phase == Phase::kQueued &&
         now.mono_us - op.asked_us > op.request.deadline_us - now.mono_us;
}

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
  const WriteClass of{node, op.request.level, options_.writes.size_class(op.bytes)};
  WriteQueue& queue = write_queues_.try_emplace(of, options_.writes).first->second;
  if (queue.window.has_room()) {
    queue.window.note_begin(now, op.bytes);
    op.place = {&queue, op.bytes, op.request.deadline_us, is_late(now, op)};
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
  auto& [window, waiting, late] = *place.queue;
  window.note_end(now, place.bytes);
  if (now.mono_us < place.deadline_us) {
    window.note_success(place.bytes);
  } else if (!place.was_late) {
    window.note_timeout(place.bytes);
  }
  while (!late.empty() && !operations_.contains(late.front())) late.pop_front();
  // Its timer refuses one whose time is up.
  const auto find_in_time = [&](uint64_t id) {
    Operation* op = operations_.find(id);
    return op != nullptr && now.mono_us < op->request.deadline_us ? op : nullptr;
  };
  while (window.has_room() && !waiting.empty()) {
    const uint64_t id = waiting.front();
    waiting.pop_front();
    Operation* op = find_in_time(id);
    if (op == nullptr) continue;
    if (is_late(now, *op)) {
      late.push_back(id);
    } else {
      start(now, id, *op);
    }
  }
  while (window.has_room() && !late.empty()) {
    const uint64_t id = late.back();
    late.pop_back();
    if (Operation* op = find_in_time(id)) start(now, id, *op);
  }
}

}  // namespace dyno
