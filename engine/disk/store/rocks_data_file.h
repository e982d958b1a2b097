// SPDX-License-Identifier: Apache-2.0
//
// A data file (.sst) of a store or of a snapshot. It never changes, so it can be checked while the
// store is open. The store's list of files has a checksum of all its bytes, XXH3 in decimal: to
// find those of its blocks RocksDB parses what none covers, and may end the process on damage.
#pragma once

#include <atomic>
#include <memory>
#include <string>

namespace rocksdb {
class FileChecksumGenFactory;
}

namespace dyno {

struct DataFile {
  [[nodiscard]] static std::shared_ptr<rocksdb::FileChecksumGenFactory> checksum_factory();

  // The system's cache may have a sound copy of what the disk has lost.
  enum class Cache { kAvoided, kUsed };
  // Says what is wrong with it; empty: nothing is, or `stop` was set before its end was reached.
  [[nodiscard]] std::string verify(Cache cache = Cache::kAvoided,
                                   const std::atomic<bool>& stop = false) const;

  bool operator==(const DataFile&) const = default;

  std::string path;
  std::string checksum;  // Empty, as from earlier builds: only its blocks are checked.
};

}  // namespace dyno
