// SPDX-License-Identifier: Apache-2.0
//
// Writes the RDB file that storage.path and rdb.filename name: on request, and by the rules of
// rdb.save. The file is replaced only by a complete one. Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "src/storage/snapshots.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

class RdbSaver {
 public:
  enum class Writers : uint8_t {
    kGoOn,
    kWait,  // Only the one that has asked, which learns of a failure.
    kEnd,   // On a single node all wait, and after a success for good: the process is about to end.
  };

  // `refusal` says why the data is not worth saving, if so.
  RdbSaver(const TransferContext& context, std::function<std::string()> refusal);
  ~RdbSaver() { stop(); }

  // The node serves, and its data is as the file has it, if `is_from_file`.
  void start(bool is_from_file);
  void stop();
  // rdb.save or rdb.stop_writes has changed, or the node has founded a ring.
  void follow_rules();
  // The node has lost data that the file may have, so the next save renames that first.
  void keep_old_file() { keeps_old_file_.store(true); }

  // Whether SAVE writes the file.
  [[nodiscard]] bool is_in_use() const;
  // Returns why it has not begun. With kEnd, one that runs is cancelled.
  [[nodiscard]] std::string save(Writers writers, WhenDone then);
  // A save with kEnd has succeeded.
  [[nodiscard]] bool has_ended() const { return has_ended_.load(); }
  // `saved_ms` is 0 before the first success.
  [[nodiscard]] Snapshots::State state() const;

 private:
  struct Job {
    Writers writers = Writers::kGoOn;
    WhenDone then;
  };

  // These REQUIRE the mutex.
  [[nodiscard]] bool has_thread();
  [[nodiscard]] bool is_due() const;
  void judge_writes() const;

  void run();
  [[nodiscard]] std::string run_job(Writers writers);
  [[nodiscard]] bool may_be_only_copy(const std::filesystem::path& path) const;
  [[nodiscard]] std::string write_file();

  const TransferContext& context_;
  const std::function<std::string()> refusal_;
  std::atomic<bool> is_from_file_{false};
  std::atomic<bool> keeps_old_file_{false};
  std::atomic<bool> is_cancelled_{false};
  std::atomic<bool> has_ended_{false};

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::thread thread_;  // Guarded by mutex_, as is what follows. Started when it is first needed.
  bool is_started_ = false;
  bool is_stopping_ = false;
  bool has_failed_unseen_ = false;  // In the background, and none has succeeded since.
  std::optional<Job> next_;
  Snapshots::State state_;
  int64_t saved_us_ = 0;  // Monotonic: the last success, or the start.
};

}  // namespace dyno
