// SPDX-License-Identifier: Apache-2.0
//
// Makes the node follow the source that import.source names, on a thread of its own: connects
// again after a failure, and ends the import when the setting is cleared. Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "src/transfer/formats/transfer_context.h"
#include "src/transfer/import/import_status.h"

namespace dyno {

class LiveImport;

class Follower {
 public:
  explicit Follower(const TransferContext& context);
  ~Follower();

  // Before clients are served: takes up the import of an earlier process, or refuses to repeat one
  // that has ended (import_record.h).
  void remember();
  // Once the node serves.
  void start();
  void stop();
  // import.source has changed, or an import that has failed is to be tried again.
  void follow_setting();
  // REPLICAOF NO ONE at a node of a ring: see LiveImport::release_abandoned().
  void end_abandoned();
  // Calls `then` when no import runs or is ending, with the error if the last one is incomplete.
  void await_end(WhenDone then);

  [[nodiscard]] ImportStatus status() const { return status_.get(); }

 private:
  enum class Order : uint8_t { kNone, kFollow, kEnd, kStop };

  void take_up(bool is_ordered);
  // Returns the error.
  [[nodiscard]] std::string store_end(const ImportStatus& status) const;
  void run();
  // Returns whether to try again.
  [[nodiscard]] bool follow(const SourceAddress& source);
  // Returns the error.
  [[nodiscard]] std::string end();
  void make_import();
  void release_blocked_clients() const;

  const TransferContext& context_;
  SharedImportStatus status_;
  // The latest that the thread has not taken up yet. Written under the mutex.
  std::atomic<Order> order_{Order::kNone};
  std::unique_ptr<LiveImport> import_;  // For the thread, as are the next two.
  std::optional<SourceAddress> followed_;
  bool is_ending_ = false;

  std::mutex mutex_;
  std::condition_variable wake_;
  std::thread thread_;  // Guarded by mutex_, as is what follows. Started when it is first needed.
  bool is_started_ = false;
  bool is_busy_ = false;
  std::optional<SourceAddress> wanted_;
  std::vector<WhenDone> waiting_;
};

}  // namespace dyno
