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

#include <atomic>
#include <memory>
#include <string>

namespace rocksdb {
class FileSystem;
class IOStatus;
}  // namespace rocksdb

namespace dyno {

// The same files, but the logs in `folder` are written in that way. `sync_failed` is set whenever a
// sync of one fails, and must outlive the result.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_log_files(
    const std::shared_ptr<rocksdb::FileSystem>& files, const std::string& folder,
    std::atomic<bool>* sync_failed);

// Syncs a file that this process does not have open, and creates it if need be.
[[nodiscard]] rocksdb::IOStatus sync_file(rocksdb::FileSystem& files, const std::string& path);

}  // namespace dyno
