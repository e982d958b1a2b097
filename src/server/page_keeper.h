// SPDX-License-Identifier: Apache-2.0
//
// The thread that manages the pages under the data set's memory, so that no network thread waits
// for the kernel. It prepares huge pages before a growing data set needs them, returns unused pages
// a tenth of a second later, and makes further huge pages while the node is idle.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <stop_token>
#include <thread>

namespace dyno {

class NetworkThread;

// The thread runs as long as the object exists. `loops` must outlive it.
class PageKeeper {
 public:
  explicit PageKeeper(std::span<const std::unique_ptr<NetworkThread>> loops);

 private:
  void run(const std::stop_token& stop);
  // True when no command has run since the last call and the loops were almost idle.
  [[nodiscard]] bool is_resting();

  std::span<const std::unique_ptr<NetworkThread>> loops_;
  int64_t seen_commands_ = 0;
  int64_t seen_busy_us_ = 0;
  std::mutex mutex_;
  std::condition_variable_any wake_;
  std::jthread thread_;
};

}  // namespace dyno
