// SPDX-License-Identifier: Apache-2.0
//
// The open files of a store (rocks_store.h), for its own source files.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/statistics.h>

#include <memory>
#include <vector>

#include "engine/disk/checkpoint/checkpointer.h"
#include "engine/disk/store/rocks_checkpoints.h"
#include "engine/disk/store/rocks_store.h"
#include "engine/disk/store/rocks_versions.h"

namespace dyno {

// The members end in reverse order, as they must.
struct RocksStore::Files {
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb::Statistics> statistics;
  std::shared_ptr<rocksdb::Cache> cache;
  std::unique_ptr<rocksdb::DB> db;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> families;  // That of records first.
  // These are null in a scratch store.
  std::shared_ptr<RocksFailure> failure;
  std::unique_ptr<RocksCheckpoints> checkpoints;
  std::unique_ptr<LogFolder> segments;
  std::unique_ptr<Checkpointer> checkpointer;
};

// Adds the column families that the store has besides the default one. Returns why it cannot.
[[nodiscard]] std::string add_families(const rocksdb::Options& options, const std::string& path,
                                       std::vector<rocksdb::ColumnFamilyDescriptor>* families);

}  // namespace dyno
