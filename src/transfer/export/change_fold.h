// SPDX-License-Identifier: Apache-2.0
//
// Folds changes (src/feed/change.h) into the values that they leave. A change concerns one key, so
// they are sorted into heaps in a temporary file, and each heap is replayed by itself. Only those
// keys of one heap that have several changes are in memory. Used by one thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/feed/change.h"
#include "src/routing/scatter/copied_keys.h"
#include "src/transfer/formats/command_translator.h"
#include "src/transfer/formats/plain_file.h"

namespace dyno {

class ChangeFold {
 public:
  // Gets each key once, those of a database in long runs. Deadlines of fields may be held. Returns
  // an error.
  using Visit = std::function<std::string(int db, std::string_view key, const FeedValue& value)>;
  // Is called often, with the bytes that are done. False ends the work.
  using Progress = std::function<bool(uint64_t bytes)>;

  // `hash_rule` is that of the process' other keyspace, if it has one.
  ChangeFold(const CommandTable& commands, HashRule hash_rule, const std::filesystem::path& folder);

  // These return the error.
  [[nodiscard]] std::string add(const FeedChange& change);
  [[nodiscard]] std::string finish(const Visit& visit, const Progress& progress);

  [[nodiscard]] uint64_t size() const { return size_; }
  // No database from this one on has had changes.
  [[nodiscard]] int database_end() const { return database_end_; }
  // By database: about how many keys it has.
  [[nodiscard]] const std::map<int, uint64_t>& values() const { return values_; }

 private:
  struct Heap {
    std::vector<std::pair<uint64_t, size_t>> pieces;  // Offset and size in the file.
    std::string rest;
    uint64_t size = 0;
    std::map<int, uint64_t> flushed;  // By database: its changes before this size are void.
  };
  using Each = std::function<std::string(const FeedChange&)>;

  [[nodiscard]] std::string read(const Heap& heap, const Each& each);
  [[nodiscard]] std::string fold(const Heap& heap, const Visit& visit,
                                 const std::function<bool()>& goes_on);
  [[nodiscard]] std::string replay(const FeedChange& change);
  [[nodiscard]] std::string run(Args words);
  [[nodiscard]] std::string select(int db);
  // Removes the key from the scratch keyspace. `visit` may be null.
  [[nodiscard]] std::string take_out(int db, std::string_view key, const Visit* visit);

  const CommandTable& commands_;
  const HashRule hash_rule_;
  FileSink file_;
  std::vector<Heap> heaps_;
  uint64_t size_ = 0;
  int database_end_ = 0;
  std::map<int, uint64_t> values_;
  std::optional<CopiedKeys> scratch_;
  int db_ = 0;
  CommandTranslator translator_;
};

}  // namespace dyno
