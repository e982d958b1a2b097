// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop/blocked_clients.h"

#include <string>
#include <vector>

#include "engine/base/error_counts.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command_names.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/ring_gate.h"
#include "src/stats/audit_log.h"

namespace dyno {

void BlockedClients::add(Client& client) {
  client.facts.set_waiter(client.waiter);
  stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
  if (client.waiter->end_ms() != 0) timeouts_.insert({client.waiter->end_ms(), client.id});
}

void BlockedClients::note_served(uint64_t id, const std::shared_ptr<Waiter>& waiter) {
  clients_.when_back(id, [this, waiter](Client& client) {
    if (client.waiter != waiter) return;
    // A waiter for several keys is still in the queues of the others.
    if (waiter->keys.size() > 1) executor_.leave_queues(waiter);
    answer(client);
  });
}

void BlockedClients::unblock(Client& client, Unblocking how) {
  const std::shared_ptr<Waiter> waiter = client.waiter;
  if (waiter == nullptr) return;
  executor_.leave_queues(waiter);
  if (how == Unblocking::kError) {
    count_error(kUnblocked);
    Reply(&waiter->reply, waiter->protocol).error(kUnblocked);
  } else {
    waiter->answer_late();
  }
  answer(client);
}

void BlockedClients::time_out(int64_t now_ms) {
  // The deadline's millisecond must be over, since the client began to wait in the course of one.
  while (!timeouts_.empty() && timeouts_.begin()->first < now_ms) {
    const auto [deadline_ms, id] = *timeouts_.begin();
    timeouts_.erase(timeouts_.begin());
    Client* client = clients_.find(id);
    if (client == nullptr || client->detached) continue;
    const std::shared_ptr<Waiter> waiter = client->waiter;
    if (waiter == nullptr || waiter->end_ms() != deadline_ms || !waiter->claim()) continue;
    executor_.leave_queues(waiter);
    if (waiter->retry_ms != 0) {
      retry(*client);
      continue;
    }
    waiter->answer_late();
    answer(*client);
  }
}

void BlockedClients::forget(Client& client) {
  if (client.waiter != nullptr) {
    // If another thread has claimed the waiter already, the element goes to a client that is gone,
    // as in Redis.
    [[maybe_unused]] bool claimed = client.waiter->claim();
    executor_.leave_queues(client.waiter);
    remove(client);
  }
  if (client.waits_on_ring) gate_->end_waiting(client);
  end_ring_pop(client);
}

void BlockedClients::begin_ring_pop(Client& client) {
  client.facts.has_unclaimed_pop = client.pops_on_ring = true;
  stats_.blocked_clients.fetch_add(1, std::memory_order_relaxed);
}

void BlockedClients::end_ring_pop(Client& client) {
  if (!std::exchange(client.pops_on_ring, false)) return;
  client.facts.has_unclaimed_pop = false;
  client.unblocking.reset();
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

void BlockedClients::unblock_ring_pop(Client& client, Unblocking how) {
  if (!client.pops_on_ring) return;
  client.unblocking = how;
  gate_->end_waiting(client);
}

void BlockedClients::move_to_ring() {
  for (const auto& [id, client] : clients_.all()) {
    if (client->detached || client->waiter == nullptr) continue;
    const std::shared_ptr<Waiter> waiter = client->waiter;
    if (gate_->may_wait_here(*client) || !waiter->claim()) continue;
    executor_.leave_queues(waiter);
    remove(*client);
    gate_->take_waiter(*client, *waiter);
    // If it was refused, the rest of its pipeline goes on.
    queue_.schedule(*client);
  }
}

void BlockedClients::answer(Client& client) {
  const Waiter& waiter = *client.waiter;
  if (const auto audit = std::exchange(client.pending_audit, nullptr)) {
    audit->set_outcome(is_error_reply(waiter.reply.view()));
  }
  if (client.reply_mode == ReplyMode::kOn) client.out.append(waiter.reply.view());
  if (client.reply_mode == ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
  // The element that it received was removed by another client's write.
  if (!waiter.keys.empty()) durable_.hold_for_others(client);
  remove(client);
  queue_.schedule(client);
}

void BlockedClients::retry(Client& client) {
  std::vector<std::string> words = BlockingPops::rest_of(*client.waiter);
  words[0] = command_names.called_name(client.waiter->spec->name);
  std::string request;
  append_request(&request, {words.begin(), words.end()});
  remove(client);
  client.in.insert(0, request);
  client.parser.next();
  client.protocol_failed = false;
  queue_.schedule(client);
}

void BlockedClients::remove(Client& client) {
  timeouts_.erase({client.waiter->end_ms(), client.id});
  client.waiter.reset();
  client.facts.set_waiter(nullptr);
  stats_.blocked_clients.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace dyno
