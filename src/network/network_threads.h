// SPDX-License-Identifier: Apache-2.0
//
// All network threads, and what concerns their clients together: who may connect, which thread gets
// a new client, and who is closed for its memory. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "src/network/client_placement.h"
#include "src/network/loop/network_context.h"
#include "src/network/network_thread.h"

namespace dyno {

class NetworkThreads {
 public:
  // Makes thread_count() loops; LoopDrivers runs them.
  explicit NetworkThreads(const NetworkContext& context);

  [[nodiscard]] const std::vector<std::unique_ptr<NetworkThread>>& all() const { return threads_; }
  // Which threads serve clients.
  [[nodiscard]] ClientPlacement& placement() { return placement_; }

  // Hands a client to a thread that serves clients, or refuses it with the reason.
  void accept(AcceptedSocket socket);
  // See NetworkThread.
  void disk_moved();
  void resume_paused();

  // Calls `task` while all loops stand still between two turns, and no command runs. False if that
  // has not come about for some seconds, because of long commands. Not for network threads.
  [[nodiscard]] bool while_still(const std::function<void()>& task);

  // Without the connections of this process to itself, as for backups.
  [[nodiscard]] int64_t connected_clients() const;
  [[nodiscard]] int64_t client_memory_bytes() const;
  // Closes the largest clients until the rest are within maxmemory-clients.
  void limit_client_memory();

 private:
  const NetworkContext context_;
  const std::vector<std::unique_ptr<NetworkThread>> threads_;
  ClientPlacement placement_;
};

// The number of network threads.
[[nodiscard]] int thread_count(const Config& config);

}  // namespace dyno
