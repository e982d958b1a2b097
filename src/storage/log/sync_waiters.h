// SPDX-License-Identifier: Apache-2.0
//
// Clients in WAITAOF. One thread waits for the disk on behalf of all of them, so that a disk that
// takes nothing holds up no other client. Clients that come together share a sync.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "engine/disk/store/rocks_store.h"
#include "protocol/resp_reply.h"
#include "src/storage/log/write_log.h"

namespace dyno {

struct Waiter;

class SyncWaiters {
 public:
  SyncWaiters(WriteLog& log, RocksStore& store);
  ~SyncWaiters() { stop(); }

  // Any thread: serves the waiter when everything appended so far is on disk.
  void add(std::shared_ptr<Waiter> waiter);
  // Those who still wait then are not served.
  void stop();
  // WAITAOF's reply.
  static void answer(Reply& reply, bool is_synced);

 private:
  struct Awaited {
    uint64_t position;  // In the log.
    std::shared_ptr<Waiter> waiter;
  };

  void run();
  // Returns up to where the log is on disk, or 0 if it does not soon get as far as `position`.
  [[nodiscard]] uint64_t sync(uint64_t position);
  static void serve(const std::shared_ptr<Waiter>& waiter);

  WriteLog& log_;
  RocksStore& store_;
  std::mutex mutex_;
  std::condition_variable wake_;
  std::vector<Awaited> waiting_;  // Guarded by mutex_, as is stopping_.
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dyno
