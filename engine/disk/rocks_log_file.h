// SPDX-License-Identifier: Apache-2.0
//
// The files of RocksDB's log, with two things that it does not do itself.
//
// A log is synced before the next one begins, so that a power failure leaves no gap between them.
//
// Syncs are made cheaper. A sync of a file that has grown must also store its size and its new
// blocks, which takes as long again, or longer. So while every small write is synced by itself, the
// file is filled with zeros in advance, and the writes only replace these, as in the logs of
// PostgreSQL and etcd. Sectors that are replaced reach the disk in any order, so a crash may leave
// gaps. To tell these from damage (log_damage.h), this always holds while a log ends with zeros:
//
// - at most one record is not synced, and it takes at most kZeroedWriteBytesMax;
// - at least a sector of zeros follows it.
//
// Before any other write the zeros are cut off.
#pragma once

#include <rocksdb/file_system.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

namespace dyno {

// The same files, but the logs in `folder` are written in that way.
class LogFiles final : public rocksdb::FileSystemWrapper {
 public:
  // `sync_failed` is set whenever a sync of a log fails, and must outlive this.
  LogFiles(const std::shared_ptr<FileSystem>& files, std::string folder,
           std::atomic<bool>* sync_failed);

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override;
  const char* Name() const override { return "dyno.log_files"; }

  // Syncs the log that is being written, without RocksDB, which may write to it meanwhile. Linux
  // reports a failure to RocksDB's descriptor as well. Any thread. REQUIRES: a log has been begun.
  [[nodiscard]] rocksdb::IOStatus presync();

 private:
  [[nodiscard]] bool is_log(const std::string& path) const;

  const std::string folder_;
  std::atomic<bool>* const sync_failed_;
  std::string last_;  // RocksDB begins one log at a time, and writes to none meanwhile.
  std::mutex mutex_;
  std::shared_ptr<rocksdb::FSRandomRWFile> current_;  // That log once more. Guarded by mutex_.
};

// Syncs a file that this process does not have open, and creates it if need be.
[[nodiscard]] rocksdb::IOStatus sync_file(rocksdb::FileSystem& files, const std::string& path);

}  // namespace dyno
