// SPDX-License-Identifier: Apache-2.0
//
// Where the pager (pager.h) keeps the records of pages. They are of no use to another process.
//
// Functions return the reason for a failure, empty on success, and lock no slot. Any thread reads;
// only one changes anything.
#pragma once

#include <cstdint>
#include <span>
#include <string>

namespace dyno {

class PageDisk {
 public:
  struct Record {
    uint64_t number = 0;
    std::string bytes;
  };

  virtual ~PageDisk() = default;

  // `bytes` is empty if there is no such record.
  [[nodiscard]] virtual std::string read(uint64_t number, std::string* bytes) = 0;
  [[nodiscard]] virtual std::string write(std::span<const Record> records) = 0;
  // The records need not exist.
  [[nodiscard]] virtual std::string erase(std::span<const uint64_t> numbers) = 0;
  [[nodiscard]] virtual std::string erase_all() = 0;
};

}  // namespace dyno
