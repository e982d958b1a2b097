// SPDX-License-Identifier: Apache-2.0
//
// The data set on disk: one record for each key, in RocksDB. A write to a key is a frame (delta.h),
// which RocksDB takes as a merge operand and later folds into the existing record (delta_fold.h).
// So a write never reads, whatever it changes.
//
//   record of a key := slot:u16 (big-endian) db:u8 name  ->  frame of this key only
//   other records   := 0xffff name                       ->  bytes; no slot has that number
//
// A scratch store holds the values of cold keys (cold_value.h), which are useless once the process
// has ended: it is emptied when it is opened, keeps no log, and its records are values, not frames.
//
// The records of a slot are adjacent, whatever the order of their arrival. The write-ahead log is
// RocksDB's own. A torn end, which a crash leaves behind, is cut off; damage anywhere else is
// reported, and the store is not opened.
//
// Functions that return a string return the reason for a failure, empty on success. Thread-safe,
// except for open(). Only this file and its .cc know RocksDB.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/stamp.h"
#include "protocol/token.h"

namespace rocksdb {
class FileSystem;
}

namespace dyno {

class RocksStore {
 public:
  struct Options {
    std::string path;
    size_t cache_bytes = size_t{64} << 20;   // For blocks that were read.
    size_t buffer_bytes = size_t{16} << 20;  // Writes gathered before they become a file.
    bool is_scratch = false;
    // Null: the machine's file system. Tests of failing disks set their own.
    std::shared_ptr<rocksdb::FileSystem> files;
  };

  // Records that become durable together.
  class Batch {
   public:
    Batch();
    ~Batch();
    Batch(const Batch&) = delete;
    Batch& operator=(const Batch&) = delete;

    // REQUIRES: `frame` concerns only this key.
    void merge(SlotIndex slot, int db, std::string_view name, std::string_view frame);
    void put(std::string_view name, std::string_view bytes);
    // For a scratch store.
    void put_value(SlotIndex slot, int db, std::string_view name, std::string_view bytes);
    void erase(SlotIndex slot, int db, std::string_view name);
    void erase(std::string_view name);
    [[nodiscard]] size_t byte_count() const;
    void clear();

   private:
    friend class RocksStore;
    struct Rep;
    std::unique_ptr<Rep> rep_;
  };

  struct Figures {
    uint64_t disk_bytes = 0;
    uint64_t memory_bytes = 0;  // Buffers, cache, and the memory of open files.
    uint64_t keys_estimate = 0;
    uint64_t compaction_debt_bytes = 0;
    bool is_delayed = false;  // Writes are slowed down or stopped to let compaction catch up.
    uint64_t cache_hits = 0;
    uint64_t cache_misses = 0;
  };

  RocksStore();
  ~RocksStore();
  RocksStore(const RocksStore&) = delete;
  RocksStore& operator=(const RocksStore&) = delete;

  // Opens the directory, and creates it if it does not exist.
  [[nodiscard]] std::string open(const Options& options);
  void close();

  // Returns when the whole batch is in the log: handed to the operating system, which survives the
  // end of this process, or with `sync` on the disk, which survives a power failure.
  [[nodiscard]] std::string write(Batch& batch, bool sync);
  // Empties a scratch store whose values are useless, and deletes its files. After a failure the
  // store refuses everything until a later call succeeds.
  [[nodiscard]] std::string erase_all();
  // Returns when everything written before is on the disk.
  [[nodiscard]] std::string sync();
  // Writes what is only in the log to a file, so that a restart has less to read, if there is
  // enough to be worth a file.
  [[nodiscard]] std::string shorten_log();
  // Tries to continue after a failure. Writes that were not known to be on disk are written again.
  // If this sets `forgets`, they may be lost, since the files were reopened as after a crash. A
  // scratch store is not reopened here, since it would be empty.
  [[nodiscard]] std::string resume(bool* forgets);
  // Checks that the directory still exists: open files remain usable without it.
  [[nodiscard]] std::string look() const;

  // Reads one of the other records; `bytes` is empty if there is none.
  [[nodiscard]] std::string get(std::string_view name, std::string* bytes);
  // Reads the records of several keys at once. Sets `failure` for each that could not be read; a
  // missing record is empty.
  struct KeyRead {
    SlotIndex slot = 0;
    int db = 0;
    std::string_view name;
    std::string bytes;
    std::string failure;
  };
  void read_keys(std::span<KeyRead> keys);
  // Calls visit(db, name, frame) for each key of the slot.
  using Visit = std::function<void(int db, std::string_view name, std::string_view frame)>;
  [[nodiscard]] std::string read_slot(SlotIndex slot, const Visit& visit);

  // Adds the removal of all present keys of the slot to the batch.
  [[nodiscard]] std::string erase_slot(SlotIndex slot, Batch* batch);

  // Copies everything that was written before, with hard links if the file system supports them.
  [[nodiscard]] std::string snapshot(const std::string& path);
  // Rewrites all files, to drop deleted data from them.
  [[nodiscard]] std::string compact();
  // Makes a running compact() return soon and later ones do nothing. Callable from any thread.
  void end_compacting();

  // Sets up to where folding may drop tombstones, see FoldBounds. May be raised at any time.
  void set_horizon(Stamp horizon) { bounds_->horizon.store(horizon); }
  // Raises the stamp of the database's last flush, and returns the result.
  Stamp set_flushed(int db, Stamp stamp);

  // All are 0 while the files are being reopened, since this never waits.
  [[nodiscard]] Figures figures() const;

  struct Bounds {
    std::atomic<Stamp> horizon{0};
    std::array<std::atomic<Stamp>, kDatabaseCount> flushed{};
    std::atomic<uint64_t> refused{0};  // Records that could not be folded.
  };
  [[nodiscard]] uint64_t refused_records() const { return bounds_->refused.load(); }

 private:
  struct Rep;
  [[nodiscard]] std::string open_files();

  Options options_;
  std::unique_ptr<Bounds> bounds_;
  std::unique_ptr<Rep> rep_;
};

}  // namespace dyno
