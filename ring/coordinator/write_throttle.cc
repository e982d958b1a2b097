// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/write_throttle.h"

namespace dyno {

bool WriteThrottle::is_late(Now now, const Operation& op) {
  return op.phase() == Operation::Phase::kQueued &&
         now.mono_us - op.asked_us > op.request.deadline_us - now.mono_us;
}

// A request without a deadline, or one that may block, would keep its room for any length of time.
bool WriteThrottle::needs_window(const Operation& op, NodeIndex node) const {
  const Request& request = op.request;
  return op.bytes >= limits_.large_bytes && request.runs_once() && request.deadline_us != kNever &&
         !request.is_withdrawable &&
         (node != replicas_.self() || replicas_.rule(request.level).is_quorum());
}

bool WriteThrottle::admit(Now now, Operation& op, NodeIndex node) {
  leave(op);
  if (!needs_window(op, node)) return true;
  const WriteClass of{node, op.request.level, limits_.size_class(op.bytes)};
  WriteQueue& queue = queues_.try_emplace(of, limits_).first->second;
  if (queue.window.has_room()) {
    queue.window.note_begin(now, op.bytes);
    op.write.room = {&queue, op.bytes, op.request.deadline_us, is_late(now, op)};
    return true;
  }
  op.enter(Operation::Phase::kQueued);
  op.asked_us = now.mono_us;
  queue.waiting.push_back(op.id);
  ++counts_.queued;
  return false;
}

WriteQueue& WriteThrottle::free_first(Now now) {
  const WriteState::Room room = vacated_.front();
  vacated_.pop_front();
  auto& [window, waiting, late] = *room.queue;
  window.note_end(now, room.bytes);
  if (now.mono_us < room.deadline_us) {
    window.note_success(room.bytes);
  } else if (!room.was_late) {
    window.note_timeout(room.bytes);
  }
  while (!late.empty() && !operations_.contains(late.front())) late.pop_front();
  return *room.queue;
}

Operation* WriteThrottle::take_next(Now now, WriteQueue& queue) {
  auto& [window, waiting, late] = queue;
  if (!window.has_room()) return nullptr;
  // Its timer refuses one whose time is up.
  const auto find_in_time = [&](uint64_t id) {
    Operation* op = operations_.find(id);
    return op != nullptr && now.mono_us < op->request.deadline_us ? op : nullptr;
  };
  while (!waiting.empty()) {
    Operation* op = find_in_time(waiting.front());
    waiting.pop_front();
    if (op == nullptr) continue;
    if (!is_late(now, *op)) return op;
    late.push_back(op->id);
  }
  while (!late.empty()) {
    Operation* op = find_in_time(late.back());
    late.pop_back();
    if (op != nullptr) return op;
  }
  return nullptr;
}

}  // namespace dyno
