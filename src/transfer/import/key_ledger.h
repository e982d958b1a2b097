// SPDX-License-Identifier: Apache-2.0
//
// The names of the keys that one source has brought, in a file. With them, an import can replace or
// flush that source's data without touching any other, and release its deadlines
// (engine/base/held_deadline.h). A name is written before its key, so it outlasts a crash.
//
//   file := (flags:u8 database:u8 size:u32 [wide:u16] name)*
//
// Database 255 stands for the libraries. A higher number, or that one, is flagged, and is `wide`.
//
// Memory does not grow with the file: a sweep splits it by hash into parts that it reads one by
// one. Used by one thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/database.h"
#include "src/transfer/formats/plain_file.h"

namespace dyno {

class KeyLedger {
 public:
  // In place of a database: the names are those of function libraries.
  static constexpr DatabaseIndex kLibraries = kDatabaseCount;

  struct Name {
    DatabaseIndex db = 0;
    std::string_view name;
    bool is_timed = false;    // It may have held deadlines.
    bool is_deleted = false;  // The last that was noted of it is its deletion.
  };

  // Continues the file if there is one. `tick` is called often during a sweep.
  KeyLedger(std::filesystem::path path, std::function<void()> tick);

  void note(const Name& name);
  // Returns why the names are not in the file.
  [[nodiscard]] std::string flush();
  // Repetitions and deleted keys may make up half of the file.
  [[nodiscard]] bool needs_sweep() const;

  // Visits each name once, and keeps those for which `keeps` is true, as it has left them. The new
  // list takes effect if `confirm` then agrees. Returns why a file has failed.
  [[nodiscard]] std::string sweep(const std::function<bool(Name&)>& keeps,
                                  const std::function<bool()>& confirm);

 private:
  [[nodiscard]] std::string sweep_part(FileSource& part, uint64_t level,
                                       const std::function<bool(Name&)>& keeps,
                                       FileSink& kept) const;

  const std::filesystem::path path_;
  const std::function<void()> tick_;
  std::unique_ptr<FileSink> file_;
  uint64_t swept_bytes_ = 0;
  // Hashes of recent records, so that a busy key is not noted with each write.
  std::vector<uint64_t> recent_;
};

}  // namespace dyno
