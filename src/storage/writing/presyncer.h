// SPDX-License-Identifier: Apache-2.0
//
// The thread that presyncs a store (rocks_journal.h) while another one writes it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "engine/disk/rocks_store.h"

namespace dyno {

class Presyncer {
 public:
  explicit Presyncer(RocksStore& store);
  // Waits for a presync that runs.
  ~Presyncer();
  Presyncer(const Presyncer&) = delete;
  Presyncer& operator=(const Presyncer&) = delete;

  // REQUIRES: !is_busy().
  void begin();
  [[nodiscard]] bool is_busy() const { return is_busy_.load(); }

 private:
  void run(RocksStore& store);

  std::mutex mutex_;
  std::condition_variable wake_;
  std::atomic<bool> is_busy_{false};  // Set under mutex_.
  bool is_stopping_ = false;          // Guarded by mutex_.
  std::thread thread_;
};

}  // namespace dyno
