// SPDX-License-Identifier: Apache-2.0
//
// A log of RocksDB itself, as the disk formats up to 5 have it.
#pragma once

#include <doctest/doctest.h>
#include <rocksdb/db.h>

#include <filesystem>
#include <memory>
#include <string>

namespace dyno {

// Leaves one with `count` records of about `size` bytes in a new folder.
inline void write_with_rocksdb(const std::string& path, int count, size_t size) {
  std::filesystem::create_directories(path);
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* opened = nullptr;
  REQUIRE(rocksdb::DB::Open(options, path, &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  for (int i = 0; i < count; ++i) {
    const std::string value(size, static_cast<char>('a' + i % 26));
    REQUIRE(db->Put({}, "name" + std::to_string(i), value).ok());
  }
}

}  // namespace dyno
