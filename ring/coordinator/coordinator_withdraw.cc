// SPDX-License-Identifier: Apache-2.0
//
// The part of the coordinator that withdraws requests. A blocking pop may wait for an element, and
// before that for a lease; what it takes after its client has gone is lost. A withdrawal follows
// the request itself, on the same link: by now, another request might be routed elsewhere.
//
// A client that has only finished sending looks the same, and is owed what is there. So a withdrawn
// request goes on until it has to wait, or to be sent elsewhere.
#include "ring/coordinator/coordinator.h"
#include "ring/core/planted_fault.h"

namespace dyno {

void Coordinator::withdraw(uint64_t request) {
  withdraw(Asker{.id = request});
}

void Coordinator::handle_withdraw(LinkId link, uint64_t id) {
  withdraw(Asker{false, link, id});
}

void Coordinator::withdraw_all_of(LinkId link) {
  while (!is_planted(PlantedFault::kOutlivesLink)) {
    const auto first = withdrawable_.lower_bound({false, link, 0});
    if (first == withdrawable_.end() || first->first.is_client || first->first.link != link) return;
    withdraw(Asker(first->first));
  }
}

void Coordinator::end_withdrawn(uint64_t id) {
  finish(id, Outcome::kNotApplied, std::string(kWithdrawnReply));
}

bool Coordinator::is_withdrawn(uint64_t run) const {
  const Operation* op = operations_.find(run);
  return op != nullptr && op->is_withdrawn;
}

void Coordinator::withdraw(const Asker& asker) {
  const auto entry = withdrawable_.extract(asker);
  if (entry.empty()) return;
  const uint64_t id = entry.mapped();
  Operation& op = *operations_.find(id);
  op.is_withdrawn = true;
  for (NodeIndex node : op.pending) {
    write_message_bytes(MessageKind::kWithdraw, kSkip, id, {}, &outbox_.to_nodes[node]);
  }
  if (op.phase == Phase::kRunning) outbox_.withdrawn.push_back(id);
}

}  // namespace dyno
