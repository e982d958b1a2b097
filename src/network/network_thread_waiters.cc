// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part for clients that wait: in a blocking command until they are served,
// time out or are unblocked, or held back until they may continue.
#include "src/network/network_thread.h"

#include "engine/base/error_counts.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command_names.h"
#include "src/clients/client.h"
#include "src/peers/lane_driver.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/ring_gate.h"
#include "src/stats/audit_log.h"

namespace dyno {

void NetworkThread::kill(const ClientFacts& facts) {
  (void)facts.claim_waiter();
  close_client(facts.id, CloseReason::kAsked);
}

bool NetworkThread::unblock(const ClientFacts& facts, Unblocking how) {
  const bool is_claimed = facts.claim_waiter();
  if (!is_claimed && !facts.has_unclaimed_pop.exchange(false)) return false;
  reach(facts.id, [how, is_claimed](ClientHome& home, Client& client) {
    if (is_claimed) return of(home).answer_unblocked(client, how);
    if (!client.pops_on_ring) return;
    client.unblocking = how;
    of(home).gate_->end_waiting(client);
  });
  return true;
}

void NetworkThread::answer_unblocked(Client& client, Unblocking how) {
  const std::shared_ptr<Waiter> waiter = client.waiter;
  if (waiter == nullptr) return;
  context_.executor.leave_queues(waiter);
  if (how == Unblocking::kError) {
    count_error(kUnblocked);
    Reply(&waiter->reply, waiter->protocol).error(kUnblocked);
  } else {
    waiter->answer_late();
  }
  finish_waiter(client, waiter);
}

void NetworkThread::begin_ring_pop(Client& client) {
  client.facts.has_unclaimed_pop = client.pops_on_ring = true;
  stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
}

void NetworkThread::end_ring_pop(Client& client) {
  if (!std::exchange(client.pops_on_ring, false)) return;
  client.facts.has_unclaimed_pop = false;
  client.unblocking.reset();
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

void NetworkThread::hand_waiter_to_ring(Client& client) {
  if (holds_clients_) return;  // A ring that is being founded would refuse it.
  const std::shared_ptr<Waiter> waiter = client.waiter;
  if (gate_->may_wait_here(client) || !waiter->claim()) return;
  context_.executor.leave_queues(waiter);
  forget_waiter(client);
  gate_->take_waiter(client, *waiter);
  // If it was refused, the rest of its pipeline goes on.
  schedule(client);
}

void NetworkThread::move_waiters() {
  for (auto& [id, client] : clients_) {
    if (!client->detached && client->waiter != nullptr) hand_waiter_to_ring(*client);
  }
}

void NetworkThread::resume_paused() {
  loop_.post([this] {
    resume_all();
    if (lane_) lane_->runs().retry_soon();
  });
}

void NetworkThread::resume_all() {
  for (Client* client : paused_) resume(*client);
  paused_.clear();
}

void NetworkThread::pause(Client& client) {
  client.paused = true;
  paused_.push_back(&client);
}

// As CLIENT PAUSE wants it.
void NetworkThread::postpone(Client& client) {
  client.postponed = true;
  stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
  pause(client);
}

void NetworkThread::end_postponement(Client& client) {
  if (!std::exchange(client.postponed, false)) return;
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

void NetworkThread::resume(Client& client) {
  client.paused = false;
  end_postponement(client);
  schedule(client);
}

void NetworkThread::served(uint64_t id, const std::shared_ptr<Waiter>& waiter) {
  Client* found = find_client(id);
  if (found == nullptr) return;
  when_back(*found, [this, waiter](Client& client) {
    if (client.waiter != waiter) return;
    // A waiter for several keys is still in the queues of the others.
    if (waiter->keys.size() > 1) context_.executor.leave_queues(waiter);
    finish_waiter(client, waiter);
  });
}

void NetworkThread::finish_waiter(Client& client, const std::shared_ptr<Waiter>& waiter) {
  if (const auto audit = std::exchange(client.pending_audit, nullptr)) {
    audit->set_outcome(is_error_reply(waiter->reply.view()));
  }
  if (client.reply_mode == ReplyMode::kOn) client.out.append(waiter->reply.view());
  if (client.reply_mode == ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
  // The element that it received was removed by another client's write.
  if (!waiter->keys.empty()) hold_for_others(client);
  forget_waiter(client);
  schedule(client);
}

void NetworkThread::forget_waiter(Client& client) {
  timeouts_.erase({client.waiter->end_ms(), client.id});
  client.waiter.reset();
  client.facts.set_waiter(nullptr);
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

void NetworkThread::retry_waiter(Client& client) {
  std::vector<std::string> words = BlockingPops::rest_of(*client.waiter);
  words[0] = command_names.called_name(client.waiter->spec->name);
  std::string request;
  append_request(&request, {words.begin(), words.end()});
  forget_waiter(client);
  client.in.insert(0, request);
  client.parser.next();
  client.protocol_failed = false;
  schedule(client);
}

void NetworkThread::time_out_waiters(int64_t now_ms) {
  // The deadline's millisecond must be over, since the client began to wait in the course of one.
  while (!timeouts_.empty() && timeouts_.begin()->first < now_ms) {
    auto [deadline_ms, id] = *timeouts_.begin();
    timeouts_.erase(timeouts_.begin());
    auto found = clients_.find(id);
    if (found == clients_.end() || found->second->detached) continue;
    std::shared_ptr<Waiter> waiter = found->second->waiter;
    if (waiter == nullptr || waiter->end_ms() != deadline_ms || !waiter->claim()) continue;
    context_.executor.leave_queues(waiter);
    if (waiter->retry_ms != 0) {
      retry_waiter(*found->second);
      continue;
    }
    waiter->answer_late();
    finish_waiter(*found->second, waiter);
  }
}

}  // namespace dyno
