// SPDX-License-Identifier: Apache-2.0
//
// The journal of the disk formats 1 to 5, which had no write-ahead log of their own. Each batch was
// a *page* in one of two column families, and so in RocksDB's log:
//
//   page := number:u64 (big-endian)  ->  changes (record.h)
//
// Its pages count as the records of the log do, and each is a valid payload (write_batch.h).
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace dyno {

inline constexpr std::array<std::string_view, 2> kPageFamilies{"journal_a", "journal_b"};

// What the families must be opened with.
[[nodiscard]] rocksdb::ColumnFamilyOptions page_family_options();

struct JournalEnd {
  std::string failure;  // Empty: all pages were visited.
  bool is_gap = false;  // RocksDB overlooks some logs that are missing or cut short.
};

// Visits the pages from `first` on, until visit() returns a failure.
[[nodiscard]] JournalEnd for_each_page(
    rocksdb::DB& db, std::array<rocksdb::ColumnFamilyHandle*, 2> families, uint64_t first,
    const std::function<std::string(std::string_view page)>& visit);

}  // namespace dyno
