// SPDX-License-Identifier: Apache-2.0
//
// Makes syncs of RocksDB's log cheaper. A sync of a file that has grown must also store its size
// and its new blocks, which takes about as long again. So while every small write is synced by
// itself, the file is filled with zeros in advance, and the writes only replace these, as in the
// logs of PostgreSQL and etcd.
//
// Sectors that are replaced reach the disk in any order, so a crash may leave gaps. To tell these
// from damage (log_damage.h), this always holds while a log ends with zeros:
//
// - at most one record is not synced, and it takes at most kZeroedWriteBytesMax;
// - at least a sector of zeros follows it.
//
// Before any other write the zeros are cut off.
#pragma once

#include <cstddef>
#include <memory>

namespace rocksdb {
class FileSystem;
}

namespace dyno {

// The same files, but logs are written in that way.
[[nodiscard]] std::shared_ptr<rocksdb::FileSystem> with_zeroed_logs(
    const std::shared_ptr<rocksdb::FileSystem>& files);

}  // namespace dyno
