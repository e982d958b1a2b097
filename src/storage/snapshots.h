// SPDX-License-Identifier: Apache-2.0
//
// Copies of the data on disk, made while the node serves: each is a folder of `storage.path`/
// snapshots, on which a node can be started. Most of its files are hard links.
//
// A snapshot has all writes that were acknowledged before it began. It gets its name only when it
// is complete, so an older one of that name stays whole until then. One is made at a time.
// Before it replaces another, the files that they do not share are read: the old one may be the
// only sound copy.
//
// Thread-safe between open() and finish().
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace dyno {

class Log;
class RocksStore;
class Scrubber;
class SnapshotPart;
class WriteLog;

class Snapshots {
 public:
  // That of SAVE and BGSAVE. All its files are read, so that a success means a sound backup.
  static constexpr std::string_view kSavedName = "saved";
  // A file in each snapshot, until a node has started on it. That of a part has its manifest.
  static constexpr std::string_view kMark = "is-snapshot";

  struct State {
    bool is_running = false;
    // Unix time of the last successful snapshot, also by an earlier process; without one, of the
    // first start with this directory.
    int64_t saved_ms = 0;
    int64_t began_us = 0;  // Monotonic: the running one, or the last.
    int64_t took_ms = -1;
    std::string failure;  // Of the last one.
    uint64_t count = 0;
    int64_t changes = 0;  // change_count() when the last successful one began.
  };

  // `refusal` says why a snapshot would be worse than the one that it replaces, if so.
  Snapshots(const std::filesystem::path& storage_path, RocksStore& store, WriteLog& writes,
            Scrubber& scrubber, std::function<std::string()> refusal, const Log& log)
      : folder_(storage_path / "snapshots"),
        store_(store),
        writes_(writes),
        scrubber_(scrubber),
        refusal_(std::move(refusal)),
        log_(log) {}
  ~Snapshots() { finish(); }

  // Of the data, by this process.
  [[nodiscard]] static int64_t change_count();

  // Reads when the last one was made. Returns why that failed.
  [[nodiscard]] std::string open(int64_t started_ms);
  // Waits for the one that begin() has begun.
  void finish();

  // Returns why it failed.
  [[nodiscard]] std::string make(std::string_view name);
  // The same on a thread of its own. Returns why it has not begun.
  [[nodiscard]] std::string begin(std::string_view name, std::shared_ptr<SnapshotPart> part = {});
  // Null unless that was the last one to begin.
  [[nodiscard]] std::shared_ptr<SnapshotPart> find_part(std::string_view id) const;
  // Returns why it failed. There need not be such a snapshot.
  [[nodiscard]] std::string remove(std::string_view name);
  [[nodiscard]] std::filesystem::path path_of(std::string_view name) const {
    return folder_ / name;
  }
  [[nodiscard]] State state() const;

 private:
  // `part` may be null. REQUIRES: the caller has set is_running.
  [[nodiscard]] std::string run(std::string_view name, SnapshotPart* part);
  [[nodiscard]] std::string copy_to(std::string_view name, SnapshotPart* part);
  [[nodiscard]] std::string copy_store(const std::filesystem::path& to, SnapshotPart* part);
  [[nodiscard]] std::string drain();
  // Says what is wrong with the data files of `fresh`, as far as they are read for that name.
  [[nodiscard]] std::string verify(const std::filesystem::path& fresh, std::string_view name) const;
  [[nodiscard]] std::string write_saved(int64_t saved_ms);

  const std::filesystem::path folder_;
  RocksStore& store_;
  WriteLog& writes_;
  Scrubber& scrubber_;
  const std::function<std::string()> refusal_;
  const Log& log_;
  std::atomic<int64_t> gives_up_us_{INT64_MAX};  // Set by finish().
  std::thread thread_;

  mutable std::mutex mutex_;
  State state_;  // Guarded by mutex_, as is the next.
  std::shared_ptr<SnapshotPart> part_;
};

}  // namespace dyno
