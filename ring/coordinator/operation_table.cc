// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/operation_table.h"

#include <utility>

namespace dyno {

Operation& OperationTable::add(Now now, Request request, Requester requester) {
  const uint64_t id = pool_.add();
  Operation& op = *pool_.find(id);
  op.begin(id, std::move(request), requester);
  if (op.request.is_withdrawable) withdrawable_[requester] = id;
  charge(op, op.request.command.size() + op.request.context.size());
  for (const RequestKey& key : op.request.keys) {
    op.tokens.push_back(key.token);
    charge(op, key.name.size());
  }
  if (op.request.deadline_us != kNever) deadlines_.add(op.request.deadline_us, id);
  if (!op.request.runs_once()) hedge_later(now, op);
  return op;
}

void OperationTable::erase(Operation& op) {
  bytes_ -= op.bytes;
  if (op.request.is_withdrawable) withdrawable_.erase(op.requester);
  pool_.erase(op.id);
  const auto is_alive = [this](uint64_t id) { return pool_.contains(id); };
  deadlines_.forget(pool_.size(), is_alive);
  wakes_.forget(pool_.size(), is_alive);
}

std::vector<uint64_t> OperationTable::ids() const {
  std::vector<uint64_t> all;
  pool_.each([&](uint64_t id, const Operation&) { all.push_back(id); });
  return all;
}

std::vector<uint64_t> OperationTable::ids_without_deadline() const {
  std::vector<uint64_t> some;
  pool_.each([&](uint64_t id, const Operation& op) {
    if (op.request.deadline_us == kNever) some.push_back(id);
  });
  return some;
}

void OperationTable::note_reply_held(size_t bytes) {
  ++held_replies_;
  bytes_ += bytes;
}

void OperationTable::note_reply_given(size_t bytes) {
  --held_replies_;
  bytes_ -= bytes;
}

Operation* OperationTable::withdraw(Requester requester) {
  const auto entry = withdrawable_.extract(requester);
  if (entry.empty()) return nullptr;
  Operation* op = pool_.find(entry.mapped());
  op->is_withdrawn = true;
  return op;
}

Operation* OperationTable::withdraw_one_of(LinkId link) {
  const auto first = withdrawable_.lower_bound({false, link, 0});
  if (first == withdrawable_.end() || first->first.is_client || first->first.link != link) {
    return nullptr;
  }
  return withdraw(first->first);
}

void OperationTable::set_deadline(Operation& op, int64_t at_us) {
  op.request.deadline_us = at_us;
  deadlines_.add(at_us, op.id);
}

int64_t OperationTable::hedge_time_us(Now now, const Operation& op) const {
  return now.mono_us + (op.request.deadline_us - now.mono_us) * options_.hedge_percent / 100;
}

void OperationTable::hedge_later(Now now, Operation& op) {
  if (op.request.deadline_us == kNever) return;
  op.hedge_us = std::min(hedge_time_us(now, op), now.mono_us + patience_max_us());
  wake_at(op, op.hedge_us);
}

Operation* OperationTable::take_timer() {
  TimerQueue& timers = wakes_.next_us() < deadlines_.next_us() ? wakes_ : deadlines_;
  return pool_.find(timers.take_next());
}

std::string OperationTable::describe() const {
  std::string text;
  pool_.each([&](uint64_t id, const Operation& op) {
    text += std::to_string(id) + " " + std::string(op.phase_name()) +
            (op.request.write ? " write " : " read ") + std::string(level_name(op.request.level));
    for (const NodeIndex node : op.forward.pending) text += " at " + std::to_string(node);
    if (op.phase() == Operation::Phase::kPulling) text += " at " + std::to_string(op.pull.source);
    text += "\n";
  });
  return text;
}

}  // namespace dyno
