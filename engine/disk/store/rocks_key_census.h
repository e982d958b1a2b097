// SPDX-License-Identifier: Apache-2.0
//
// Lists the keys of a store that has damaged data files. An iterator over all files ends at the
// first damaged block, whose range may be that of countless sound blocks in other files. So the
// sound files are read without the damaged ones, and each of these by itself, from both ends of a
// slot. If these two walks fail at different blocks, what lies between them is searched by
// bisection.
//
// It misses the keys that are only in damaged blocks, and may list keys that were deleted.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/disk/store/rocks_data_file.h"
#include "protocol/token.h"

namespace rocksdb {
class DB;
struct TableProperties;
}  // namespace rocksdb

namespace dyno {

// Functions return the reason for a failure, empty on success.
class KeyCensus {
 public:
  explicit KeyCensus(rocksdb::DB& db) : db_(db) {}

  [[nodiscard]] std::string open(std::span<const DataFile> damaged);
  // As RecordKey::bytes(). Fails if another file cannot be read.
  [[nodiscard]] std::string add_keys(SlotIndex slot, std::set<std::string>* keys) const;

 private:
  using File = rocksdb::TableProperties;
  enum class Direction { kForward, kBackward };
  struct Range {
    std::string begin;
    std::string end;
    int depth = 0;  // Of the bisection.
  };

  [[nodiscard]] std::string search(const File& damaged, const Range& slot,
                                   std::set<std::string>* keys) const;
  // After a failure, `range` is what is left of it.
  [[nodiscard]] std::string walk(const std::function<bool(const File&)>& is_read,
                                 Direction direction, Range* range,
                                 std::set<std::string>* keys) const;

  rocksdb::DB& db_;
  std::vector<std::shared_ptr<const File>> damaged_;
};

}  // namespace dyno
