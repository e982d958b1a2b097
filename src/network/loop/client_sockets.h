// SPDX-License-Identifier: Apache-2.0
//
// The connections of a thread's clients, from entering the event loop to being closed: reads their
// input, sends their output when nothing holds it back, and closes those that are done, idle or
// over a limit. Runs no request.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "src/network/loop/buffer_limits.h"
#include "src/network/loop/client_table.h"
#include "src/network/loop/deferred_replies.h"
#include "src/network/loop/durable_replies.h"
#include "src/network/loop/network_context.h"
#include "src/network/loop/network_stats.h"
#include "src/network/loop/run_queue.h"
#include "src/os/event_loop.h"

namespace dyno {

class RingGate;

class ClientSockets {
 public:
  struct Parts {
    const NetworkContext& context;
    EventLoop& loop;
    ClientTable& clients;
    RunQueue& queue;
    const BufferLimits& limits;
    DurableReplies& durable;
    NetworkStats& stats;
    const int64_t& now_ms;
    // The client is being closed: whatever else refers to it has to forget it.
    std::function<void(Client&)> end_session;
    // For a client that has_news: true if its output has to wait for the other nodes.
    std::function<bool(Client&)> awaits_nodes;
    // The table has a surplus, and the client has finished a turn.
    std::function<void(Client&)> give_away;
  };
  explicit ClientSockets(Parts parts) : parts_(std::move(parts)) {}

  void join_ring(RingGate& gate) { gate_ = &gate; }

  // If the loop cannot watch the socket, the client counts as gone.
  void enter_loop(Client& client);
  void leave_loop(const Client& client) { parts_.loop.remove(client.facts.fd); }
  // Reads, and schedules the client; or sends more. `events` are epoll's.
  void on_ready(Client& client, uint32_t events);

  // Sends what may be sent. This may close the client.
  void flush(Client& client);
  // The last step for a client in a turn: it may be closed or on another thread afterwards. With
  // `may_defer`, see DeferredReplies.
  void end_turn(Client& client, bool may_defer = false);
  // Returns the milliseconds until it has to be called again.
  [[nodiscard]] int64_t send_deferred();
  // The disk has moved: tries the replies that it held back.
  void send_durable();
  // All replies that are written have reached their clients. Takes a system call for each client.
  [[nodiscard]] bool has_delivered() const;

  // Idempotent.
  void close(Client& client, CloseReason reason);
  // True if the client was over a limit of its buffers.
  bool close_if_over_limits(Client& client) { return close_if_over_limits(client, parts_.now_ms); }
  // Call some ten times a second: shrinks buffers, counts memory, and closes idle clients.
  void visit(int64_t now_ms);
  // Clients get the replies that are written, except those to writes that the disk lacks.
  void close_all();

 private:
  bool close_if_over_limits(Client& client, int64_t now_ms);
  void fail_protocol(Client& client);
  [[nodiscard]] bool defers_replies(Client& client);
  void end_input(Client& client);
  void lose(Client& client);
  // Makes the loop watch for the events that the client waits for.
  void watch(Client& client);
  void limit_unread(Client& client);

  const Parts parts_;
  RingGate* gate_ = nullptr;
  DeferredReplies deferred_;
};

}  // namespace dyno
