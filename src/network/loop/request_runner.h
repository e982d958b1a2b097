// SPDX-License-Identifier: Apache-2.0
//
// Serves a thread's scheduled clients: parses their requests in batches, asks the other parts
// whether each may run, runs it, and has the replies sent. A client's requests run in order, and
// one that has to wait stays in the input.
//
// While a command runs, another thread may take over the loop (command_turn.h). The thread that
// runs the command then owns its client and nothing else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>

#include "src/network/loop/blocked_clients.h"
#include "src/network/loop/client_sockets.h"
#include "src/network/loop/command_turn.h"
#include "src/network/loop/disk_waits.h"
#include "src/network/loop/pushes.h"
#include "src/network/loop/request_batch.h"
#include "src/network/loop/request_rules.h"
#include "src/network/loop/user_throttle.h"

namespace dyno {

class RingHandoff;

class RequestRunner {
 public:
  // A command that has ended on a thread that no longer drives the loop.
  struct LongCommand {
    uint64_t client;
    size_t size;     // Of its request.
    bool is_logged;  // It has written to the log.
  };
  struct Parts {
    const NetworkContext& context;
    RunQueue& queue;
    RequestBatch& batch;
    const RequestRules& rules;
    const BufferLimits& limits;
    UserThrottle& throttle;
    DiskWaits& disk;
    DurableReplies& durable;
    BlockedClients& blocked;
    ClientSockets& sockets;
    Pushes& pushes;
    CommandTurn& turn;
    int64_t& now_ms;  // Advanced after a command that may have been long.
    // Has the loop call take_back(), and leaves serve() with an exception.
    std::function<void(LongCommand)> leave_loop;
  };
  explicit RequestRunner(Parts parts) : parts_(std::move(parts)) {}

  // `publish_written` hands this thread's writes to the lane.
  void join_ring(RingHandoff& ring, std::function<void()> publish_written);
  // After DiskWaits has joined them.
  void join_disks() { has_disk_or_ring_ |= parts_.disk.has_disk(); }

  // What it has no time for is scheduled again.
  void serve();

  // For the thread that has taken over during a command of this client: goes on without it.
  void leave_behind(Client& client);
  void take_back(Client& client, const LongCommand& command);

 private:
  // True if the client may have more requests.
  [[nodiscard]] bool parse(Client& client);
  void run_batch();
  void run_request(ParsedRequest request);
  [[nodiscard]] bool is_held_for_switch(Client& client, Args args);
  void run_as_sentinel(const ParsedRequest& request, Args args);
  // These return true when the request is not to run now: it is refused, waits, or is passed on.
  [[nodiscard]] bool is_unknown_by_name(ParsedRequest& request, Args args);
  [[nodiscard]] bool is_throttled(const ParsedRequest& request, Args args);
  [[nodiscard]] bool is_stopped_by(const Ruling& ruling, const ParsedRequest& request);
  [[nodiscard]] bool is_for_disk_or_ring(const ParsedRequest& request, Args args);
  void refuse(const ParsedRequest& request, std::string_view error);
  // Does not return if the loop is taken over.
  void execute(const ParsedRequest& request, Args args);
  // Removes the request of `size` bytes from the input, unless it must be tried again.
  void end_request(Client& client, size_t size);
  // Reply mode, blocking, a long reply.
  void after_command(Client& client);

  [[nodiscard]] bool is_of_ring() const { return kHasReplication && ring_ != nullptr; }

  const Parts parts_;
  RingHandoff* ring_ = nullptr;
  std::function<void()> publish_written_;
  bool has_disk_or_ring_ = false;  // One check for the requests of a node that has neither.
};

}  // namespace dyno
