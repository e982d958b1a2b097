// SPDX-License-Identifier: Apache-2.0
//
// Tests whether a disk that has failed takes writes again, before RocksDB is asked to resume or is
// closed: a second failure may make it hang, or leave it unable to open. Both functions return the
// reason if not, and leave no file behind.
#pragma once

#include <cstdint>
#include <string>

namespace rocksdb {
class FileSystem;
}  // namespace rocksdb

namespace dyno {

// Writes and syncs `count` small files.
[[nodiscard]] std::string try_disk(rocksdb::FileSystem& files, const std::string& folder,
                                   int count);

// Reserves one file of that size. It does not fill a disk that other stores may need.
[[nodiscard]] std::string try_room(rocksdb::FileSystem& files, const std::string& folder,
                                   uint64_t bytes);

}  // namespace dyno
