// SPDX-License-Identifier: Apache-2.0
#include "src/network/network_thread.h"

#include <algorithm>

#include "engine/base/system_clock.h"
#include "engine/memory/memory.h"
#include "src/acl/acl.h"
#include "src/clients/monitors.h"
#include "src/clients/tracking.h"
#include "src/network/loop/ring_handoff.h"
#include "src/peers/lane_driver.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/news/client_news.h"
#include "src/peers/ring_node.h"
#include "src/peers/store/written_frames.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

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

NetworkThread::NetworkThread(const NetworkContext& context, const ClientPlacement* placement,
                             int index, int count)
    : context_(context),
      placement_(placement),
      is_first_(index == 0),
      queue_(stats_),
      batch_(context.executor),
      rules_(context.config, context.executor.commands(), context.replica_mode),
      limits_(context.config, context.client_log),
      throttle_(context.executor.commands(), queue_),
      disk_(context.executor, queue_, [this] { post([this] { on_disk_moved(); }); }),
      durable_(disk_, context.executor.keyspace()),
      blocked_(context.executor, clients_, queue_, durable_, stats_),
      sockets_({context_, loop_, clients_, queue_, limits_, durable_, stats_, now_ms_,
                [this](Client& client) { end_session(client); },
                [this](Client& client) { return awaits_nodes(client); },
                [this](Client& client) { give_away(client); }}),
      pushes_(loop_, clients_, queue_, sockets_,
              [this](uint64_t id) {
                reach(id, [](ClientHome& home, Client& client) { of(home).queue_.resume(client); });
              }),
      runner_({context_, queue_, batch_, rules_, limits_, throttle_, disk_, durable_, blocked_,
               sockets_, pushes_, turn_, now_ms_,
               [this](RequestRunner::LongCommand command) { hand_back(command); }}),
      maintenance_(context.executor, context.chores, stats_, index, count) {}

NetworkThread::~NetworkThread() = default;

void NetworkThread::join_ring(RingNode& node) {
  lane_ = node.make_lane(*this, loop_);
  gate_ = std::make_unique<RingGate>(node, node.replica(), context_.executor, context_.config,
                                     lane_->lane(), *this, &node.locks(), context_.search);
  lane_->set_gate(*gate_);
  if (is_first_) busy_signal_.store(&lane_->busy_signal());
  news_ = &node.client_news();
  const auto is_followed = [this](const Client& client, std::string_view key) {
    return gate_->is_followed(client, key, news_->feeds());
  };
  const auto await_catalog = [this, catalog = node.catalog()](std::shared_ptr<CatalogTurn> turn,
                                                              RingHandoff::Then then) {
    catalog->await(context_.config.ring.timeout_ms, std::move(then), std::move(turn));
  };
  if (node.catalog() != nullptr) gate_->share_through(*node.catalog());
  handoff_ = std::make_unique<RingHandoff>(
      RingHandoff::Parts{context_, *gate_, *this, is_followed, await_catalog});
  batch_.join_ring(*gate_);
  rules_.join_ring(*gate_);
  disk_.join_ring(*gate_);
  blocked_.join_ring(*gate_);
  sockets_.join_ring(*gate_);
  runner_.join_ring(*handoff_, [this] { lane_->publish(WrittenFrames::take()); });
}

void NetworkThread::join_disks(const DiskTier& disks) {
  if (disks.storage() != nullptr) write_log_ = &disks.storage()->log();
  batch_.follow(disks.replica());
  disk_.join_disks(disks.storage(), disks.spill());
  durable_.follow(write_log_);
  runner_.join_disks();
  maintenance_.follow(disks.replica());
}

void NetworkThread::wake() {
  loop_.post([this] {
    rules_.wake();
    lane_->wake();
    queue_.resume_all();
  });
}

void NetworkThread::release_clients() {
  loop_.post([this] {
    rules_.set_holds_all(false);
    queue_.resume_all();
  });
}

void NetworkThread::resume_paused() {
  loop_.post([this] {
    queue_.resume_all();
    if (lane_) lane_->runs().retry_soon();
  });
}

void NetworkThread::drive(uint64_t taken_turn) {
  if (taken_turn != 0 && !take_over(taken_turn)) return;
  const WriteLog::Turns turns;
  const auto end_turn = [this](int64_t now_ms) {
    const int sleep_ms = on_tick(now_ms);
    if (write_log_ != nullptr) write_log_->end_turn();
    return sleep_ms;
  };
  try {
    loop_.run([this](std::span<const EventLoop::Ready> ready) { on_ready(ready); }, end_turn);
  } catch (const TakenOver&) {
    // Another thread drives the loop; this one has handed back the client that it still owned.
  }
}

void NetworkThread::on_ready(std::span<const EventLoop::Ready> ready) {
  for (const EventLoop::Ready& each : ready) {
    if (kHasReplication && !each.member->is_client) [[unlikely]] {
      lane_->on_ready(static_cast<PeerLink&>(*each.member), each.events);
    } else {
      sockets_.on_ready(static_cast<Client&>(*each.member), each.events);
    }
  }
}

int NetworkThread::on_tick(int64_t now_ms) {
  if (now_ms < now_ms_) maintenance_.make_all_due();
  now_ms_ = now_ms;
  blocked_.time_out(now_ms);
  context_.executor.clear_departed();
  if (queue_.has_scheduled()) runner_.serve();
  now_ms = now_ms_;
  clients_.free_closed();
  if (rules_.is_dormant()) [[unlikely]]
    return queue_.has_scheduled() ? 0 : static_cast<int>(Maintenance::kVisitPeriodMs);
  if (maintenance_.takes_visit(now_ms)) visit(now_ms);
  const bool is_busy = maintenance_.run(now_ms, threads_in_use());
  if (is_of_ring()) lane_->turn();
  int64_t sleep_ms = sockets_.send_deferred();
  if (throttle_.has_paused()) [[unlikely]]
    sleep_ms = std::min(sleep_ms, throttle_.resume_due(monotonic_us()));
  if (context_.chores.evict_on() || queue_.has_scheduled()) return 0;
  if (is_busy) return 1;
  sleep_ms = std::min(
      {sleep_ms, maintenance_.next_visit_ms() - now_ms, blocked_.sleep_ms(now_ms), int64_t{10}});
  if (is_of_ring()) sleep_ms = std::min(sleep_ms, lane_->sleep_ms());
  return static_cast<int>(std::max<int64_t>(sleep_ms, 0));
}

void NetworkThread::visit(int64_t now_ms) {
  if (is_of_ring()) move_waiters();
  sockets_.visit(now_ms);
  const ClientPlacement::Surplus surplus = placement_->surplus_of(*this);
  heir_ = surplus.to;
  clients_.set_surplus(surplus.clients);
  if (clients_.has_surplus()) [[unlikely]] {
    // The others leave when they come to rest.
    for (Client* client : clients_.resting()) give_away(*client);
  }
  if (is_first_) context_.chores.tick(now_ms);
  if (write_log_ != nullptr) write_log_->look_at_time();
  memory::return_idle();
}

void NetworkThread::on_disk_moved() {
  disk_.resume_ready();
  sockets_.send_durable();
  if (lane_) lane_->disk_moved();
}

bool NetworkThread::run_for_lane(Client& session, Args args, int64_t now_ms) {
  const auto run = [&] { context_.executor.run(session, args, session.reply, now_ms); };
  return turn_.run(nullptr, CommandTurn::is_short(args), run) != CommandTurn::End::kTakenOver;
}

bool NetworkThread::take_over(uint64_t taken_turn) {
  if (!turn_.take_over(taken_turn)) return false;
  Client* client = turn_.running();
  if (client == nullptr) {
    lane_->runs().take_over();
    return true;
  }
  runner_.leave_behind(*client);
  if (lane_) client->watermark_hold = lane_->clock().hold_watermark();
  return true;
}

void NetworkThread::hand_back(RequestRunner::LongCommand command) {
  leave_loop([this, command, written = WrittenFrames::take()]() mutable {
    Client& client = *clients_.all().at(command.client);
    if (lane_) {
      lane_->publish(std::move(written));
      lane_->clock().release_watermark(client.watermark_hold);
    }
    runner_.take_back(client, command);
  });
}

void NetworkThread::leave_loop(std::function<void()> task) {
  loop_.post(std::move(task));
  throw TakenOver{};
}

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
  if (socket.is_internal) stats_.internal_clients.fetch_add(1, std::memory_order_relaxed);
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
  client->thread = this;
  client->wake = [this, id = client->id](const std::shared_ptr<Waiter>& waiter) {
    loop_.post([this, id, waiter] { blocked_.note_served(id, waiter); });
  };
  sockets_.enter_loop(clients_.add(std::move(client)));
}

void NetworkThread::give_away(Client& client) {
  std::unique_ptr<Client> taken = clients_.take_surplus(client);
  if (taken == nullptr) return;
  sockets_.leave_loop(client);
  const uint64_t id = client.id;
  NetworkThread& to = *heir_;
  stats_.clients.fetch_sub(1, std::memory_order_relaxed);
  to.stats_.clients.fetch_add(1, std::memory_order_relaxed);
  to.post([&to, moving = std::make_shared<std::unique_ptr<Client>>(std::move(taken))] {
    to.settle(std::move(*moving));
  });
  // Only now: tasks for the client that are posted to `to` must run after its arrival.
  context_.clients.move(id, to);
}

void NetworkThread::end_session(Client& client) {
  blocked_.forget(client);
  context_.executor.end_multi(client);
  client.share.leave();
  context_.clients.remove(client.id);
  if (client.monitor) context_.monitors.remove(client.id);
  context_.channels.unsubscribe_all(client);
  context_.tracking.stop(client);
}

void NetworkThread::reach(uint64_t id, Act act) {
  loop_.post([this, id, act = std::move(act)] { act_at_home(id, act); });
}

bool NetworkThread::try_reach(uint64_t id, size_t size, Act act) {
  return pushes_.post(size, [this, id, act = std::move(act)] { act_at_home(id, act); });
}

void NetworkThread::act_at_home(uint64_t id, const Act& act) {
  if (clients_.find(id) != nullptr) {
    return clients_.when_back(id, [this, act](Client& client) { act(*this, client); });
  }
  ClientHome* home = context_.clients.home_of(id);
  if (home != nullptr && home != this) home->reach(id, act);
}

void NetworkThread::close_client(uint64_t id, CloseReason reason) {
  reach(id,
        [reason](ClientHome& home, Client& client) { of(home).sockets_.close(client, reason); });
}

void NetworkThread::judge_listener(uint64_t id) {
  reach(id, [](ClientHome& home, Client& client) {
    if (!may_hear(client)) return of(home).sockets_.close(client, CloseReason::kAsked);
    // The owner of its keys does not know the user. It is judged before it waits there again.
    if (client.pops_on_ring && is_limited(client)) of(home).gate_->end_waiting(client);
  });
}

void NetworkThread::kill(const ClientFacts& facts) {
  (void)facts.claim_waiter();
  close_client(facts.id, CloseReason::kAsked);
}

bool NetworkThread::unblock(const ClientFacts& facts, Unblocking how) {
  const bool is_claimed = facts.claim_waiter();
  if (!is_claimed && !facts.has_unclaimed_pop.exchange(false)) return false;
  reach(facts.id, [how, is_claimed](ClientHome& home, Client& client) {
    BlockedClients& blocked = of(home).blocked_;
    is_claimed ? blocked.unblock(client, how) : blocked.unblock_ring_pop(client, how);
  });
  return true;
}

void NetworkThread::hand_over_pending(uint64_t id) {
  clients_.when_back(id, [this](Client& client) {
    const bool has_batch = client.pending.hand_over(&client.out);
    if (client.parked && client.pending.size() <= client.parked_until) {
      client.parked = client.waits_on_ring = false;
      blocked_.end_ring_pop(client);
      queue_.schedule(client);
    }
    sockets_.end_turn(client, /*may_defer=*/!has_batch);
  });
}

void NetworkThread::move_waiters() {
  // A ring that is being founded would refuse them.
  if (!rules_.holds_all()) blocked_.move_to_ring();
}

// What the client changes meanwhile is not waited for: one that never stops would get no output.
bool NetworkThread::awaits_nodes(Client& client) {
  if (rules_.is_dormant()) {
    client.has_news = false;
    return false;
  }
  if (std::exchange(client.awaits_nodes, true)) return true;
  news_->await([this, id = client.id] {
    reach(id, [](ClientHome& home, Client& waiting) {
      waiting.has_news = waiting.awaits_nodes = false;
      of(home).sockets_.end_turn(waiting);
    });
  });
  return true;
}

}  // namespace dyno
