// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/epoch_drain.h"

#include "ring/core/planted_fault.h"

namespace dyno {

bool EpochDrain::has_moved(const Operation& op) const {
  return op.request.only_node == kNoNode &&
         replicas_.owner_of_all(replicas_.own().rack_number, op.tokens) != replicas_.self();
}

std::vector<uint64_t> EpochDrain::begin() {
  is_draining_ = true;
  since_ = clock_.clock();
  awaited_.clear();
  std::vector<uint64_t> moved;
  for (const uint64_t id : operations_.ids()) {
    const Operation& op = *operations_.find(id);
    if (!op.epoch) continue;
    awaited_.push_back(id);
    if (has_moved(op)) moved.push_back(id);
  }
  if (is_planted(PlantedFault::kPromisesUndrained)) {
    outbox_.notes.emplace_back(LaneDrained{lane_, replicas_.topology().epoch()});
  }
  return moved;
}

void EpochDrain::tell_steward() {
  if (!is_draining()) return;
  std::erase_if(awaited_, [this](uint64_t id) {
    const Operation* op = operations_.find(id);
    // The log puts what has run before the end of its group.
    const bool is_in_log = op != nullptr && op->phase() == Operation::Phase::kCommitting;
    return op == nullptr || !op->epoch || op->epoch == replicas_.topology().epoch() || is_in_log ||
           (op->is_blocked && !has_moved(*op));
  });
  if (!awaited_.empty() || clock_.runs_command_from(since_) || locks_.are_held()) return;
  is_draining_ = false;
  outbox_.notes.emplace_back(LaneDrained{lane_, replicas_.topology().epoch()});
}

}  // namespace dyno
