// SPDX-License-Identifier: Apache-2.0
//
// The files of a write-ahead log (write_ahead_log.h). Tests put a disk here that tears, loses and
// corrupts writes.
//
// Functions that return a string return the reason for a failure, empty on success. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

// A loss of power may leave any of the sectors that were written since the last sync. The others
// are as they were, or zeros, or cut off.
class SegmentFile {
 public:
  virtual ~SegmentFile() = default;

  // After a failure, any part of the bytes may be written.
  [[nodiscard]] virtual std::string write(uint64_t offset,
                                          std::span<const std::string_view> parts) = 0;
  [[nodiscard]] virtual std::string truncate(uint64_t size) = 0;
  // Fills all of `bytes`.
  [[nodiscard]] virtual std::string read(uint64_t offset, std::span<char> bytes) = 0;
  [[nodiscard]] virtual std::string sync() = 0;
};
using SharedSegmentFile = std::shared_ptr<SegmentFile>;

// A segment is named by the number of its first record.
class LogFolder {
 public:
  struct Listed {
    uint64_t first = 0;
    uint64_t bytes = 0;
  };

  virtual ~LogFolder() = default;

  // The oldest first.
  [[nodiscard]] virtual std::string list(std::vector<Listed>* segments) = 0;
  // The new file is empty.
  [[nodiscard]] virtual std::string create(uint64_t first, SharedSegmentFile* file) = 0;
  // To be read and synced only: a file may have further names, as in a copy made of hard links.
  [[nodiscard]] virtual std::string open(uint64_t first, SharedSegmentFile* file) = 0;
  [[nodiscard]] virtual std::string remove(uint64_t first) = 0;
  // Only then does a loss of power undo no create() or remove().
  [[nodiscard]] virtual std::string sync() = 0;
  // For messages.
  [[nodiscard]] virtual std::string path_of(uint64_t first) const = 0;
};

}  // namespace dyno
