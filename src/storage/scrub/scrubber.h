// SPDX-License-Identifier: Apache-2.0
//
// Finds damage in the files of a durable node, and mends it while memory still has the data:
// a restart would lose some or all of it, and compaction cannot get past it.
//
//   find     Each file is read once in storage.scrub_interval, and at once when a failure names it.
//   prepare  Until the disk has room for a copy, and all values that are not in memory can be read.
//            A ring replaces those that cannot (restoration.h). Without replicas it takes a
//            client that deletes them, or storage.salvage.
//   rewrite  RocksDB cannot replace one file, so the log writes a new store (write_log.h). Only
//            this step refuses writes, so it is not begun in vain, nor soon repeated.
//
// Once compaction has met the damage, the store takes no writes until it is mended.
//
// It has a thread of its own. Thread-safe between start() and stop().
#pragma once

#include <bitset>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"
#include "src/config/config.h"
#include "src/stats/log.h"
#include "src/storage/log/write_log.h"

namespace dyno {

class Scrubber {
 public:
  static constexpr char kKeptPrefix[] = "db-";  // Of the name in new_keep_path().

  struct Figures {
    uint64_t scrubs = 0;  // Times that all files were read.
    uint64_t rewrites = 0;
    std::string damage;    // Empty: none is known.
    std::string obstacle;  // Why it is not mended yet.
  };

  // With storage.salvage, values may be given up, and the old files are kept in `salvage_path`.
  // Empty: never, since replicas have them.
  Scrubber(Replica& replica, RocksStore& store, WriteLog& writes, Config::Storage& config,
           std::string salvage_path, const Log& log);
  ~Scrubber() { stop(); }

  // Where in that the files are kept that are replaced now.
  [[nodiscard]] static std::string new_keep_path(const std::string& salvage_path);

  // It does nothing until all data is read back.
  void start(std::function<bool()> is_all_read);
  // Waits for a rewrite that has begun. Without replicas, known damage gets a last attempt.
  void stop();

  // For any failure of the store, even before start().
  void note_failure(const std::string& why);
  [[nodiscard]] Figures figures() const;
  // Why stop() could not mend a damage that no replica makes up for either. Mostly empty.
  [[nodiscard]] std::string obstacle_to_stop() const;

 private:
  void run(const std::function<bool()>& is_all_read);
  // False after stop().
  [[nodiscard]] bool rest(int64_t duration_us);
  [[nodiscard]] bool is_stopping() const;
  void scrub();
  void follow_suspicion();
  // Returns when the file is sound, or no longer part of the store. None: all that are no data
  // files.
  void examine(const DataFile& file);
  // Says what is wrong with it, or why that cannot be told.
  [[nodiscard]] std::string check(const DataFile& file) const;
  // Returns why that is not done.
  [[nodiscard]] std::string mend(const std::string& damage);
  [[nodiscard]] std::string find_unreadable();
  [[nodiscard]] std::string rewrite(const std::string& damage);
  [[nodiscard]] bool is_alone() const { return !salvage_path_.empty(); }
  [[nodiscard]] bool salvages() const { return is_alone() && config_.salvage; }
  // Sets one of the texts in figures_, and logs a change.
  void tell(std::string* figure, const std::string& text, std::string_view message);

  Replica& replica_;
  RocksStore& store_;
  WriteLog& writes_;
  Config::Storage& config_;
  const std::string salvage_path_;
  const Log& log_;
  std::thread thread_;

  // Used by the thread only.
  std::bitset<kSlotCount> readable_;  // Slots whose values on disk were all read, for this attempt.
  int64_t rewritten_us_ = 0;          // When the last attempt ended,
  int64_t backoff_us_ = 0;            // and how long the next one waits.
  std::string failure_;               // Of that attempt.

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;  // Guarded by mutex_, as is what follows.
  std::string suspicion_;
  Figures figures_;
};

}  // namespace dyno
