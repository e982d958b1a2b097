// SPDX-License-Identifier: Apache-2.0
//
// Pops that wait for an element, in the queues of the real engine: until a push or a merge serves
// them, their time is up, or their client goes. Some have no timeout, so that the ring never comes
// to rest if it loses a withdrawal. What src/peers/serving/remote_runs_waits.cc does in a real
// process.
#include <algorithm>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "tests/simulator/routed_clients.h"
#include "tests/simulator/routed_node.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

void World::prepare_wait(NodeIndex node, uint64_t id, bool is_quorum, uint64_t request_id) {
  processes_[node].engine->prepare_wait(is_quorum, request_id, [this, node, id] {
    processes_[node].last_served = id;
    Op& op = ledger_.ops.at(id);
    if (op.is_quorum())
      op.moments.push_back({++runs_, running_, topology_.node(node).dc_index, {}});
    // The waiter may be of another thread.
    on(node, network_random_.below(kMs), [this, node, id] {
      const uint16_t lane = processes_[node].waits.at(id).lane;
      answer_wait(node, id);
      settle(node, lane);
    });
  });
}

bool World::begin_wait(NodeIndex node, uint64_t id, Wait wait) {
  Process& process = processes_[node];
  wait.waiter = process.engine->take_waiter();
  if (!wait.waiter) return false;
  probe<"pop waited">();
  process.waits[id] = wait;
  const Op& op = ledger_.ops.at(id);
  Lane& lane = *process.lanes[wait.lane];
  if (wait.run) lane.blocked(now_of(node), *wait.run);
  if (wait.run ? lane.coordinator().is_withdrawn(*wait.run) : op.is_left) {
    probe<"pop withdrawn before it ran">();
    end_wait(node, id);
  } else if (op.timeout_us > 0) {
    on(node, op.timeout_us, [this, node, id, number = wait.lane] {
      end_wait(node, id);
      settle(node, number);
    });
  }
  return true;
}

void World::leave_later(const Op& op, uint16_t lane) {
  if (op.stays_us == 0) return;
  on(op.node, op.stays_us, [this, node = op.node, id = op.id, lane] {
    Process& process = processes_[node];
    ledger_.ops.at(id).is_left = true;
    process.lanes[lane]->withdraw(id);
    const auto wait = process.waits.find(id);
    if (wait != process.waits.end() && !wait->second.run) end_wait(node, id);
    settle(node, lane);
  });
}

void World::withdraw_run(NodeIndex node, uint16_t lane, uint64_t run) {
  for (const auto& [id, wait] : processes_[node].waits) {
    if (wait.lane != lane || wait.run != run) continue;
    probe<"pop withdrawn while it waited">();
    return end_wait(node, uint64_t{id});
  }
}

// Does nothing if the pop has been served.
void World::end_wait(NodeIndex node, uint64_t id) {
  Process& process = processes_[node];
  const auto wait = process.waits.find(id);
  if (wait == process.waits.end() || !process.engine->end_wait(wait->second.waiter)) return;
  // Of those that may not take what has been merged, only one is told of it.
  if (!wait->second.waiter->takes_only_local) {
    const std::string& key = ledger_.ops.at(id).keys.front();
    const auto is_alive = [](const auto& cell) { return cell.second.alive; };
    const Token token = token_of(key, NodeEngine::kHashSeed);
    const bool is_locked = routed_ && routed_->at(node).table().is_locked(token);
    if (std::ranges::any_of(process.engine->held(key).cells, is_alive) &&
        !(is_locked && exempt<"pop timed out beside an element: a transaction has locked it">())) {
      fail("request " + std::to_string(id) + " waited in vain beside an element of " + key, key);
    }
  }
  answer_wait(node, id);
}

void World::answer_wait(NodeIndex node, uint64_t id) {
  Process& process = processes_[node];
  const Wait wait = process.waits.extract(id).mapped();
  Op& op = ledger_.ops.at(id);
  std::string reply(wait.waiter->reply.view());
  op.has_taken = !is_null_reply(reply);
  if (op.has_taken) probe<"pop served after it had waited">();
  if (wait.waiter->has_to_ask_again) probe<"pop told to ask again">();
  note(op.keys.front(), "request " + std::to_string(id) + " has waited for " + reply);
  if (!wait.run) return answered(id, Outcome::kDone, reply);
  const LogPosition logged = op.has_taken ? process.disk.end() : 0;
  process.lanes[wait.lane]->ran(
      now_of(node), *wait.run,
      {.reply = std::move(reply), .logged = logged, .was_served = op.has_taken});
}

// The pops of waiters that a merge has served are writes of this node.
void World::publish_pops(NodeIndex node, uint16_t lane) {
  Process& process = processes_[node];
  const uint64_t id = std::exchange(process.last_served, 0);
  std::vector<Frame> frames = process.engine->take_written();
  if (frames.empty()) return;
  probe<"pop served by a merge">();
  record(node, ledger_.ops.at(id), {}, frames);
  process.lanes[lane]->publish(std::move(frames));
}

// A pop whose link has closed would take an element that nobody gets.
void World::check_waits() {
  for (const Process& process : processes_) {
    for (const auto& [id, wait] : process.waits) {
      if (wait.link == 0 || wait.waiter->state != Waiter::kWaiting) continue;
      if (connections_.at(wait.link).there.open) continue;
      fail("request " + std::to_string(id) + " waits, though its link has closed",
           ledger_.ops.at(id).keys.front());
    }
  }
}

}  // namespace dyno::simulator
