// SPDX-License-Identifier: Apache-2.0
//
// MONITOR: clients that see every command as it runs. Thread-safe. A monitor has the output limit
// of a replica. Clients whose commands run faster than monitors can be sent them wait; if that is
// not enough, the monitor is closed.
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/executor.h"

namespace dyno {

class ClientHome;

class Monitors {
 public:
  explicit Monitors(Executor& executor) : executor_(executor) {}

  void add(uint64_t id, ClientHome& thread);
  void remove(uint64_t id);
  [[nodiscard]] bool has_any() const { return has_any_.load(std::memory_order_relaxed); }
  // Shows one command, as "<seconds>.<micros> [<db> <address>] "arg" ...". Returns a thread with a
  // long backlog, for which the client that ran the command should wait, or null.
  [[nodiscard]] ClientHome* show(int db, const std::string& address, Args args);

 private:
  void note_count();

  Executor& executor_;
  std::atomic<bool> has_any_{false};
  std::mutex mutex_;
  std::vector<std::pair<uint64_t, ClientHome*>> monitors_;
};

}  // namespace dyno
