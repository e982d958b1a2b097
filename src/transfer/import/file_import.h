// SPDX-License-Identifier: Apache-2.0
//
// Imports an RDB file, an append-only file, or an append-only directory with its manifest. All is
// read twice: first to check it, so that a damaged file changes nothing. Used by one thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "src/transfer/formats/plain_file.h"
#include "src/transfer/import/importer.h"

namespace dyno {

class FileImport {
 public:
  // Called often with the bytes read so far in this pass. False ends it with an error.
  using Progress = std::function<bool(uint64_t bytes)>;

  // These return the error, which names the file and the offset.
  [[nodiscard]] std::string open(const std::filesystem::path& path);
  // `omissions` should be silent, since run() meets the same things.
  [[nodiscard]] std::string check(Omissions& omissions, const Progress& progress);
  // REQUIRES: check() has succeeded, and the importer has begun.
  [[nodiscard]] std::string run(Importer& importer, const Progress& progress);

  // After a check() that has failed: if only the last command or transaction of the last file is
  // incomplete, as a crash leaves it, forgets that part. Returns its bytes; 0 if it is not so.
  [[nodiscard]] uint64_t drop_torn_end();

  [[nodiscard]] uint64_t size() const;
  // After check().
  [[nodiscard]] int64_t command_count() const { return command_count_; }

 private:
  struct Part {
    std::filesystem::path path;
    uint64_t size = 0;  // A server may still be appending.
  };
  // Each returns an error, if any.
  struct Visitor {
    std::function<std::string(const RdbRecord&)> record;
    std::function<std::string(Words)> command;
    const Progress& progress;
  };

  [[nodiscard]] std::string read_all(const Visitor& visitor);
  [[nodiscard]] std::string read_part(FileSource& file, uint64_t before, const Visitor& visitor);
  [[nodiscard]] std::string read_commands(FileSource& file, uint64_t before,
                                          const Visitor& visitor);

  std::vector<Part> parts_;
  int64_t command_count_ = 0;
  uint64_t torn_bytes_ = 0;  // At the end of the last part.
};

}  // namespace dyno
