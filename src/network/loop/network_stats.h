// SPDX-License-Identifier: Apache-2.0
//
// One network thread's counters. Any thread may read them; INFO adds them up.
#pragma once

#include <atomic>
#include <cstdint>

namespace dyno {

struct NetworkStats {
  // For figures that only one thread changes.
  static void add(std::atomic<int64_t>& figure, int64_t amount) {
    figure.store(figure.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
  }

  std::atomic<int64_t> input_bytes{0};
  std::atomic<int64_t> output_bytes{0};
  std::atomic<int64_t> reads{0};             // Of sockets.
  std::atomic<int64_t> writes{0};            // Likewise.
  std::atomic<int64_t> hurried_expiries{0};  // Their time was over before all keys were removed.
  std::atomic<int64_t> clients{0};
  // Those that are threads of this process. Only the sum over all threads has a meaning.
  std::atomic<int64_t> internal_clients{0};
  std::atomic<int64_t> client_memory_bytes{0};
  std::atomic<int64_t> blocked_clients{0};
};

}  // namespace dyno
