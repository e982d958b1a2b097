// SPDX-License-Identifier: Apache-2.0
//
// Which network threads serve clients, and how many each.
//
// Threads that share a processor, with each other or with another process, hinder each other: each
// wake-up finds fewer requests, so there are more wake-ups. Clients therefore live on as many
// threads as there are processors for this process: those that it uses and those that are spare
// (src/os/spare_time.h). When that number changes, clients at rest move. If the operator has set
// the number of threads, all of them serve clients.
//
// measure() is called by one thread, everything else by any.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <span>

#include "src/os/spare_time.h"

namespace dyno {

class NetworkThread;

class ClientPlacement {
 public:
  // Unless it `adapts`, all threads serve clients at all times.
  ClientPlacement(std::span<const std::unique_ptr<NetworkThread>> threads, bool adapts);

  // Call every few milliseconds; it measures every tenth of a second.
  void measure();

  [[nodiscard]] size_t threads_in_use() const { return in_use_.load(std::memory_order_relaxed); }
  // For a new client: the thread with the fewest.
  [[nodiscard]] NetworkThread& thread_with_room() const;

  struct Surplus {
    NetworkThread* to = nullptr;
    size_t clients = 0;
  };
  // How many clients `thread` should give away now, and to which thread.
  [[nodiscard]] Surplus surplus_of(const NetworkThread& thread) const;

 private:
  using Clock = std::chrono::steady_clock;

  const std::span<const std::unique_ptr<NetworkThread>> threads_;
  const bool adapts_;
  std::atomic<size_t> in_use_;
  // Used by measure() only.
  double free_;  // Recent average of the processors that this process uses or could use.
  Clock::time_point measured_at_;
  double own_s_ = 0;  // Processor time of this process, as of measured_at_.
  SpareTime spare_;
};

}  // namespace dyno
