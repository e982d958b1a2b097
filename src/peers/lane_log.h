// SPDX-License-Identifier: Apache-2.0
//
// The log of a durable node as the lane of one network thread sees it (ring/core/log_disk.h).
#pragma once

#include "ring/core/log_disk.h"
#include "src/network/network_thread.h"
#include "src/server/server.h"
#include "src/storage/storage.h"

namespace dyno {

class LaneLog final : public LogDisk {
 public:
  LaneLog(Server& server, NetworkThread& thread) : server_(server), thread_(thread) {}

  [[nodiscard]] LogPosition end() override { return log().replies_wait() ? log().appended() : 0; }
  [[nodiscard]] bool has(LogPosition position) override {
    if (position <= log().safe()) return true;
    // The disk may have progressed before it knew that the thread waits.
    thread_.await_disk();
    return position <= log().safe();
  }
  [[nodiscard]] bool is_failing() override { return log().is_failing(); }

 private:
  // Lanes are made before the log is opened, and run after that.
  [[nodiscard]] WriteLog& log() { return server_.storage()->log(); }

  Server& server_;
  NetworkThread& thread_;
};

}  // namespace dyno
