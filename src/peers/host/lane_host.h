// SPDX-License-Identifier: Apache-2.0
//
// The network thread that a lane runs on, and the gate by which that thread's clients reach the
// lane, as the lane's driver sees them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "engine/execution/command.h"
#include "ring/core/outbox.h"
#include "src/clients/client_home.h"
#include "src/peers/host/request_times.h"

namespace dyno {

class LaneHost : public ClientHome {
 public:
  // Any thread: the disk has finished a read or a write that clients may wait for.
  virtual void disk_moved() = 0;
  // The rest is for this thread only. Asks to be told when the disk has progressed.
  virtual void await_disk() = 0;
  // Runs a command of the lane's (remote_runs.h). False if the loop was taken over meanwhile: the
  // caller must then touch nothing of it, and end with leave_loop().
  [[nodiscard]] virtual bool run_for_lane(Client& session, Args args, int64_t now_ms) = 0;
  // For a thread whose loop was taken over: has the loop run `hand_back`, and does not return.
  virtual void leave_loop(std::function<void()> hand_back) = 0;
  // All replies that are written have reached their clients. Takes a system call for each client.
  [[nodiscard]] virtual bool has_delivered() const = 0;
  // Clients that wait for an element go on elsewhere, if their command would no longer run here.
  virtual void move_waiters() = 0;
  // How many of the process' network threads serve clients.
  [[nodiscard]] virtual size_t threads_in_use() const = 0;

 protected:
  ~LaneHost() = default;
};

class LaneGate {
 public:
  // Starts the requests that this turn has grouped.
  virtual void begin_groups() = 0;
  // Handles the lane's answer to a request that was started here.
  virtual void answer(Outbox::Answer& answer, int64_t now_us) = 0;
  // Hands complete replies to their clients.
  virtual void flush_answered() = 0;
  // Continues with waiting clients whose next look or deadline has come.
  virtual void look_at_waits() = 0;
  // When look_at_waits() must be called next.
  [[nodiscard]] virtual int64_t next_look_us() const = 0;
  // The process is about to end: no further request is taken, and blocking commands stop waiting.
  virtual void close() = 0;
  [[nodiscard]] virtual bool is_closed() const = 0;
  // The bytes of unanswered requests, and of replies that wait for earlier ones.
  [[nodiscard]] virtual int64_t pending_bytes() const = 0;
  [[nodiscard]] virtual const RequestTimes& request_times() const = 0;

 protected:
  ~LaneGate() = default;
};

}  // namespace dyno
