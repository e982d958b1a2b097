// SPDX-License-Identifier: Apache-2.0
//
// How RocksDB is set up for a store (rocks_store.h).
#pragma once

#include <rocksdb/options.h>

#include "engine/disk/checkpoint/record.h"
#include "engine/disk/store/rocks_store.h"

namespace dyno {

// Writes that are in no file yet take the memory of so many buffers.
inline constexpr int kBuffersMax = 3;

// For the database and its records. `fold` must outlive it.
[[nodiscard]] rocksdb::Options record_options(const RocksStore::Options& options, RecordFold& fold);
// For a small file, where the range of one block has much of the store: if that block is damaged,
// each key for which the filter errs cannot be read.
void sharpen_filter(rocksdb::Options* db);
// Makes RocksDB open a store whatever its logs lack, and replace them by files.
void pass_over_log_damage(rocksdb::Options* db);

}  // namespace dyno
