// SPDX-License-Identifier: Apache-2.0
//
// How RocksDB is set up for a store (rocks_store.h).
#pragma once

#include <rocksdb/options.h>

#include "engine/disk/record.h"
#include "engine/disk/rocks_store.h"

namespace dyno {

// For the database and its records. `fold` must outlive it.
[[nodiscard]] rocksdb::Options record_options(const RocksStore::Options& options, RecordFold& fold);
// For the column family of the journal's pages (rocks_journal.h).
[[nodiscard]] rocksdb::ColumnFamilyOptions page_options(const RocksStore::Options& options);

}  // namespace dyno
