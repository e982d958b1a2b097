// SPDX-License-Identifier: Apache-2.0
//
// Serves SYNC, with which redis-cli --rdb fetches a file. The file is first written to the disk,
// without a name: its version and its size are known only at its end, and a failure can then still
// be an error reply. Each download has a thread. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "src/transfer/formats/plain_file.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

class RdbDownloads {
 public:
  explicit RdbDownloads(const TransferContext& context) : context_(context) {}
  ~RdbDownloads() { stop(); }

  // The client gets the file or an error, and is then closed. Returns why that has not begun.
  [[nodiscard]] std::string begin(uint64_t client, bool only_functions);
  void stop();

  // Unix time at which a client has last got all data; 0: never.
  [[nodiscard]] int64_t last_ms() const { return last_ms_.load(); }
  [[nodiscard]] uint64_t count() const { return count_.load(); }

 private:
  struct Download {
    std::thread thread;
    std::atomic<bool> is_over{false};
  };

  void serve(uint64_t client, bool only_functions);

  const TransferContext& context_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<int64_t> last_ms_{0};
  std::atomic<uint64_t> count_{0};
  std::mutex mutex_;
  std::list<Download> downloads_;  // Guarded by mutex_.
};

}  // namespace dyno
