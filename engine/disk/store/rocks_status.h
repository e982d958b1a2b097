// SPDX-License-Identifier: Apache-2.0
//
// RocksDB's statuses as the reasons for failures that a store returns (rocks_store.h).
#pragma once

#include <rocksdb/status.h>

#include <string>

namespace dyno {

// Empty on success.
[[nodiscard]] inline std::string text(const rocksdb::Status& status) {
  return status.ok() ? std::string() : status.ToString();
}

// For changes that RecordFold::join() refuses.
[[nodiscard]] inline rocksdb::Status not_folded() {
  return rocksdb::Status::Corruption("the changes of a key cannot be folded");
}

}  // namespace dyno
