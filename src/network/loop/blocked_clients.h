// SPDX-License-Identifier: Apache-2.0
//
// A thread's clients that wait in a blocking command (engine/execution/blocking.h), until they are
// served, time out, are unblocked or leave. Counts them, and also those that wait by way of the
// ring.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <utility>

#include "engine/execution/executor.h"
#include "src/network/loop/client_table.h"
#include "src/network/loop/durable_replies.h"
#include "src/network/loop/network_stats.h"
#include "src/network/loop/run_queue.h"

namespace dyno {

class RingGate;

class BlockedClients {
 public:
  BlockedClients(Executor& executor, const ClientTable& clients, RunQueue& queue,
                 const DurableReplies& durable, NetworkStats& stats)
      : executor_(executor), clients_(clients), queue_(queue), durable_(durable), stats_(stats) {}

  void join_ring(RingGate& gate) { gate_ = &gate; }

  // The client's command has left it a waiter.
  void add(Client& client);
  // The waiter has its reply. The client may have left, or wait for something else by now.
  void note_served(uint64_t id, const std::shared_ptr<Waiter>& waiter);
  // CLIENT UNBLOCK, for a client whose waiter is claimed.
  void unblock(Client& client, Unblocking how);
  // Ends the waits whose time is over.
  void time_out(int64_t now_ms);
  // Until time_out() has something to do.
  [[nodiscard]] int64_t sleep_ms(int64_t now_ms) const {
    return timeouts_.empty() ? INT64_MAX : timeouts_.begin()->first + 1 - now_ms;
  }
  // The client is closed, and may wait in any way or not at all.
  void forget(Client& client);

  // The client's command waits by way of the ring, until its reply is handed over.
  void begin_ring_pop(Client& client);
  void end_ring_pop(Client& client);
  // Asks the ring to end that command early, if the client has one.
  void unblock_ring_pop(Client& client, Unblocking how);
  // Clients go on elsewhere if their command would no longer run here. REQUIRES: join_ring().
  void move_to_ring();

 private:
  // REQUIRES for these: the client's waiter is claimed, or served.
  void answer(Client& client);
  // Puts its command back in front of its input.
  void retry(Client& client);
  void remove(Client& client);

  Executor& executor_;
  const ClientTable& clients_;
  RunQueue& queue_;
  const DurableReplies& durable_;
  NetworkStats& stats_;
  RingGate* gate_ = nullptr;
  std::set<std::pair<int64_t, uint64_t>> timeouts_;  // Deadlines and ids.
};

}  // namespace dyno
