// SPDX-License-Identifier: Apache-2.0
//
// A file of records, each with a checksum, so that any undamaged beginning of it can be used.
//
//   record := size:u32 checksum:u64 byte[size]          XXH3 of the bytes, with the size as seed
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "src/transfer/formats/plain_file.h"

namespace dyno {

void append_checked_record(std::string_view bytes, std::string* out);

// Used by one thread at a time. Safe on any bytes.
class RecordFileReader {
 public:
  // The file's first record has to be `header`. A file that does not exist is empty.
  RecordFileReader(const std::filesystem::path& path, std::string_view header);

  // Valid until the next call. Nothing at the end, and from the first problem on.
  [[nodiscard]] std::optional<std::string_view> next();
  // The last record is not what the caller expects.
  void reject();

  // Of the header and of the good records so far.
  [[nodiscard]] uint64_t good_bytes() const { return good_bytes_; }
  // Empty if there is none.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  FileSource file_;
  uint64_t good_bytes_ = 0;
  std::string problem_;
};

}  // namespace dyno
