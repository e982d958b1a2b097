// SPDX-License-Identifier: Apache-2.0
//
// Clients at DC_PRIMARY while an operator restarts nodes in order, or puts them on standby. Nothing
// fails, so the ring must behave as one server: every request is done, each number, element and
// lock is given once, and every request knows all writes that were acknowledged before it began.
#include <vector>

#include "tests/simulator/world.h"

namespace dyno::simulator {

void World::hand_over(NodeIndex node) {
  if (!is_whole()) return;
  const SharedView view = processes_[node].steward->view();
  const NodeIndex primary = view->primary_of(topology_, 0, topology_.node(node).tokens.front());
  if (primary != kNoNode && fault_random_.percent(70)) node = primary;
  // Heartbeats overtake the writes of the other lanes.
  for (const auto& [id, connection] : connections_) {
    const bool is_open = connection.there.open && connection.back.open && !connection.there.clogged;
    if (!is_open || connection.from != node || connection.lane == 0) continue;
    if (fault_random_.percent(40)) clog(id, true, fault_random_.between(20, 500) * kMs);
  }
  at(fault_random_.below(50 * kMs), [this, node] {
    if (calm_) return;
    if (fault_random_.percent(40)) {
      probe<"scene: on standby among primaries">();
      return wish(node, NodeState::kStandby, fault_random_.between(5, 1500) * kMs);
    }
    probe<"scene: restarted among primaries">();
    wish(node, NodeState::kLeaving, kSecond);
    on(node, fault_random_.between(550, 900) * kMs, [this, node] { end_drained(node); });
  });
}

// What NetworkThread::move_waiters() does in a real process, where the clients then ask again.
void World::move_waiters(NodeIndex node, uint16_t lane) {
  Process& process = processes_[node];
  std::vector<uint64_t> moved;
  for (const auto& [id, wait] : process.waits) {
    const Op& op = ledger_.ops.at(id);
    if (wait.lane != lane || wait.run) continue;
    if (op.level != Level::kDcPrimary && !has_operators()) continue;
    const Token token = token_of(op.keys.front(), NodeEngine::kHashSeed);
    const Plan plan = process.lanes[lane]->plan({&token, 1}, true, false, op.level);
    if (plan.kind != Plan::Kind::kLocal) moved.push_back(id);
  }
  probe<"pop left a former primary">(moved.size());
  for (const uint64_t id : moved) end_wait(node, id);
}

// A node that has just started knows no other yet.
void World::check_served(const Op& op, const std::string& reply) {
  if (op.done || reply == Coordinator::kWithdrawnReply) return;
  if (processes_[op.node].steward->own_state() == NodeState::kLoading) return;
  fail("request " + std::to_string(op.id) + " has failed in a handover: " + reply, op.keys.front());
}

}  // namespace dyno::simulator
