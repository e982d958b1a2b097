// SPDX-License-Identifier: Apache-2.0
//
// The network thread's part for clients that arrive, move to another thread (client_placement.h),
// are reached from other threads, or leave.
#include <sys/ioctl.h>

#include <algorithm>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "src/acl/acl.h"
#include "src/clients/client.h"
#include "src/clients/monitors.h"
#include "src/clients/tracking.h"
#include "src/network/client_placement.h"
#include "src/network/network_thread.h"
#include "src/peers/lane_driver.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// After this time, a client's publications are on their way to the other nodes.
constexpr int64_t kBroadcastMs = 1000;
constexpr int64_t kQuietMs = 500;  // After this, a client's buffers are released.
// A client that has closed its sending side may be gone: its last replies wait no longer than this.
constexpr int64_t kLastRepliesMs = 10'000;

// The client has nothing in progress, so it can live on any thread.
bool is_at_rest(const Client& client) {
  const bool waits = client.waiter != nullptr || client.paused || client.parked || client.held;
  const bool has_work =
      client.scheduled || client.parsed != 0 || !client.out.empty() || client.waits_for_write;
  // Messages keep their order only on the links of one thread.
  const bool publishes =
      client.broadcast_ms != 0 && unix_time_ms() - client.broadcast_ms < kBroadcastMs;
  const bool is_bound = client.monitor || client.subscribed || publishes;
  return !waits && !has_work && client.pending.empty() && !client.detached && !is_bound &&
         !client.close_after_reply && client.closing == CloseReason::kNone;
}

// True if the client's user may hear all its subscriptions.
bool may_hear(const Client& client) {
  if (!is_limited(client)) return true;
  const auto rules = static_cast<const AclUser&>(*client.permissions).rules();
  for (const ChannelKind kind :
       {ChannelKind::kChannel, ChannelKind::kPattern, ChannelKind::kShardChannel}) {
    for (const std::string& name : client.subscriptions[index_of(kind)]) {
      if (!rules->may_hear(name, kind == ChannelKind::kPattern)) return false;
    }
  }
  return true;
}

}  // namespace

void NetworkThread::adopt(AcceptedSocket socket, std::string_view farewell) {
  auto client = std::make_shared<std::unique_ptr<Client>>(
      std::make_unique<Client>(*this, socket.fd, std::move(socket.address),
                               std::move(socket.local_address), socket.unix_socket));
  (*client)->tls = std::move(socket.tls);
  (*client)->is_internal = socket.is_internal;
  (*client)->is_at_sentinel_port = socket.is_at_sentinel_port;
  (*client)->out.append(farewell);
  (*client)->close_after_reply = !farewell.empty();
  // Counted at once: otherwise a burst of connections could exceed maxclients while the thread is
  // busy.
  stats_.clients.fetch_add(1, std::memory_order_relaxed);
  loop_.post([this, client] {
    Client& added = **client;
    added.id = context_.clients.add(added.facts, *this);
    const bool needs_no_user =
        added.is_internal || (added.is_at_sentinel_port && !context_.config.sentinel.require_auth);
    added.authenticated = needs_no_user || !context_.acl.requires_password();
    if (!needs_no_user) log_in(added, context_.acl.default_user());
    settle(std::move(*client));
  });
}

void NetworkThread::settle(std::unique_ptr<Client> client) {
  Client& added = *client;
  added.thread = this;
  added.wake = [this, id = added.id](const std::shared_ptr<Waiter>& waiter) {
    loop_.post([this, id, waiter] { served(id, waiter); });
  };
  clients_.emplace(added.id, std::move(client));
  enter_loop(added);
}

void NetworkThread::enter_loop(Client& client) {
  if (loop_.add(client.facts.fd, EPOLLIN, &client)) return;
  context_.log.write(LogLevel::kWarning,
                     "a client is disconnected, since the system watches no further socket: see "
                     "fs.epoll.max_user_watches");
  client.is_gone = client.has_sent_all = true;
  schedule(client);
}

void NetworkThread::give_away_surplus() {
  surplus_ = placement_->surplus_of(*this);
  if (surplus_.clients == 0) [[likely]]
    return;
  std::vector<Client*> resting;
  for (const auto& [id, client] : clients_) {
    if (is_at_rest(*client)) resting.push_back(client.get());
  }
  // The others leave when they come to rest.
  for (Client* client : resting) give_away(*client);
}

void NetworkThread::give_away(Client& client) {
  if (surplus_.clients == 0 || !is_at_rest(client)) return;
  --surplus_.clients;
  NetworkThread& to = *surplus_.to;
  loop_.remove(client.facts.fd);
  const uint64_t id = client.id;
  auto found = clients_.find(id);
  auto moving = std::make_shared<std::unique_ptr<Client>>(std::move(found->second));
  clients_.erase(found);
  stats_.clients.fetch_sub(1, std::memory_order_relaxed);
  to.stats_.clients.fetch_add(1, std::memory_order_relaxed);
  to.post([&to, moving] { to.settle(std::move(*moving)); });
  // Only now: tasks for the client that are posted to `to` must run after its arrival.
  context_.clients.move(id, to);
}

void NetworkThread::reach(uint64_t id, Act act) {
  loop_.post([this, id, act = std::move(act)] { act_at_home(id, act); });
}

void NetworkThread::act_at_home(uint64_t id, const Act& act) {
  if (Client* found = find_client(id)) {
    return when_back(*found, [this, act](Client& client) { act(*this, client); });
  }
  ClientHome* home = context_.clients.home_of(id);
  if (home != nullptr && home != this) home->reach(id, act);
}

void NetworkThread::close_client(uint64_t id, CloseReason reason) {
  reach(id, [reason](ClientHome& home, Client& client) { of(home).close(client, reason); });
}

void NetworkThread::judge_listener(uint64_t id) {
  reach(id, [](ClientHome& home, Client& client) {
    if (!may_hear(client)) of(home).close(client, CloseReason::kAsked);
  });
}

Client* NetworkThread::find_client(uint64_t id) {
  auto found = clients_.find(id);
  return found == clients_.end() ? nullptr : found->second.get();
}

// What the kernel still has counts, too: closing a socket with unread requests discards it.
bool NetworkThread::has_delivered() const {
  return std::ranges::all_of(clients_, [](const auto& entry) {
    const Client& client = *entry.second;
    if (client.detached || client.is_gone) return true;
    int unsent = 0;
    if (!client.facts.unix_socket && ::ioctl(client.facts.fd, TIOCOUTQ, &unsent) != 0) return true;
    return client.out.empty() && unsent == 0;
  });
}

void NetworkThread::when_back(Client& client, std::function<void(Client&)> act) {
  if (client.detached) {
    client.deferred.push_back(std::move(act));
  } else {
    act(client);
  }
}

void NetworkThread::close(Client& client, CloseReason reason) {
  if (client.closing != CloseReason::kNone) return;
  client.closing = reason;
  if (client.tls != nullptr) [[unlikely]]
    context_.client_log.note_end_of_tls(client);
  if (client.waiter != nullptr) {
    // If another thread has claimed the waiter already, the element goes to a client that is gone,
    // as in Redis.
    [[maybe_unused]] bool claimed = client.waiter->claim();
    context_.executor.leave_queues(client.waiter);
    forget_waiter(client);
  }
  if (client.waits_on_ring) gate_->end_waiting(client);
  end_ring_pop(client);
  end_postponement(client);
  context_.executor.end_multi(client);
  client.share.leave();
  context_.clients.remove(client.id);
  if (client.monitor) context_.monitors.remove(client.id);
  context_.channels.unsubscribe_all(client);
  context_.tracking.stop(client);
  loop_.remove(client.facts.fd);
  std::erase(scheduled_, &client);
  std::erase(paused_, &client);
  std::erase(held_, &client);
  auto found = clients_.find(client.id);
  closed_.push_back(std::move(found->second));
  clients_.erase(found);
  stats_.clients.fetch_sub(1, std::memory_order_relaxed);
}

void NetworkThread::visit_clients(int64_t now_ms) {
  int64_t memory = 0;
  int64_t timeout_ms = 1000 * context_.config.client.timeout_s.load(std::memory_order_relaxed);
  std::vector<Client*> idle;
  for (auto& [_, client] : clients_) {
    if (client->detached) continue;
    if (is_of_ring() && client->waiter != nullptr) hand_waiter_to_ring(*client);
    client->shrink_buffers(now_ms - client->last_use_ms > kQuietMs);
    // When all clients together use too much memory, these figures show the largest.
    client->publish();
    memory += client->facts.memory_bytes.load(std::memory_order_relaxed);
    const bool waits = client->waiter != nullptr || client->paused || client->held;
    bool may_time_out = !waits && !client->monitor && !client->subscribed && !client->is_transfer &&
                        client->pending.empty();
    const int64_t idle_ms = now_ms - client->last_use_ms;
    const bool is_idle = (timeout_ms > 0 && may_time_out && idle_ms > timeout_ms) ||
                         (client->has_sent_all && idle_ms > kLastRepliesMs);
    if (is_idle || client->is_late(now_ms)) {
      idle.push_back(client.get());
    } else if (client->soft_limit_since_ms != 0 && over_limits(*client, now_ms)) {
      break;  // The set of clients has changed; the rest is visited next time.
    }
  }
  for (Client* client : idle) close(*client, CloseReason::kIdle);
  closed_.clear();
  give_away_surplus();
  stats_.client_memory_bytes.store(memory, std::memory_order_relaxed);
  if (index_ == 0) context_.chores.tick(now_ms);
}

}  // namespace dyno
