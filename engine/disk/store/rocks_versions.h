// SPDX-License-Identifier: Apache-2.0
//
// What differs between the versions of RocksDB that Dyno builds with (engine/meson.build).
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

// The interface of a cache has its own header since 8.0.
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#else
#include <rocksdb/cache.h>
#endif

namespace dyno {

// Undoes one DisableFileDeletions(). Before 9.0 the default was to undo all of them.
[[nodiscard]] inline rocksdb::Status enable_file_deletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  return db.EnableFileDeletions();
#else
  return db.EnableFileDeletions(/*force=*/false);
#endif
}

}  // namespace dyno
