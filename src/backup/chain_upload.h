// SPDX-License-Identifier: Apache-2.0
//
// Uploads one chain while it is being written, with a thread of its own. Each round sends what the
// new lines of the index name, and then those lines. So the bucket has a whole chain at any time.
// A round that fails is repeated, for as long as it takes.
//
// What has been uploaded of the RDB file and the commands is freed on the disk, which leaves an
// outline (bucket_chains.h). Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "src/backup/bucket_chains.h"
#include "src/backup/chain.h"
#include "src/stats/log.h"

namespace dyno {

class ChainUpload {
 public:
  // `line` has the folders that the chain builds on, which the bucket must have, and last its own.
  ChainUpload(const Config::Backup& settings, const Log& log, const S3Access& access,
              std::vector<std::filesystem::path> line);
  ~ChainUpload();

  // Does nothing once it has succeeded.
  void start();
  // The chain grows no more.
  void finish();

  [[nodiscard]] const std::vector<std::filesystem::path>& line() const { return line_; }
  [[nodiscard]] const std::filesystem::path& folder() const { return line_.back(); }
  // The newest second that can be restored from the bucket; 0: none yet.
  [[nodiscard]] int64_t last_second() const { return last_second_.load(); }
  // After finish(), the bucket has all, or the chain is gone.
  [[nodiscard]] bool is_done() const { return is_done_.load(); }
  // Of the last round.
  [[nodiscard]] std::string error() const;

 private:
  struct Sent {
    uint64_t size = 0;
    uint64_t open_piece = 0;  // The offset of the piece that gets the next bytes.
    uint64_t failed_end = 0;  // That piece was to end here when its upload failed.
  };

  void run();
  void note(const std::string& error);
  // These return the error.
  [[nodiscard]] std::string send_round();
  // If the bucket has lost a chain of the line, this one is given up, so that a new one begins.
  [[nodiscard]] std::string check_line();
  [[nodiscard]] std::string send_files_of(const ChainMark& mark);
  [[nodiscard]] std::string send(const std::string& file, uint64_t size);
  [[nodiscard]] bool has_index() const;

  const Config::Backup& settings_;
  const Log& log_;
  const std::vector<std::filesystem::path> line_;
  std::atomic<bool> is_stopping_{false};
  std::atomic<bool> is_done_{false};
  std::atomic<int64_t> last_second_{0};

  // For the thread.
  BucketChains chains_;
  std::map<std::string, Sent> sent_;  // By file.
  uint64_t tip_size_ = UINT64_MAX;    // Of the commands, at the tip that was sent last.
  int64_t rounds_ = 0;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  bool is_finished_ = false;  // Guarded by mutex_.
  std::string error_;         // Likewise.
  std::thread thread_;
};

}  // namespace dyno
