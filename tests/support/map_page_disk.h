// SPDX-License-Identifier: Apache-2.0
//
// Stands in for src/storage/cold/page_store.h in tests: pages in a map.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>

#include "engine/paging/page_disk.h"

namespace dyno {

// Not thread-safe.
class MapPageDisk final : public PageDisk {
 public:
  std::string read(uint64_t number, std::string* bytes) override {
    const auto found = records.find(number);
    *bytes = found == records.end() ? "" : found->second;
    if (meanwhile) meanwhile();
    return read_failure;
  }
  std::string write(std::span<const Record> written) override {
    if (meanwhile) meanwhile();
    if (!write_failure.empty()) return write_failure;
    for (const Record& each : written) records[each.number] = each.bytes;
    return {};
  }
  std::string erase(std::span<const uint64_t> numbers) override {
    if (!write_failure.empty()) return write_failure;
    for (uint64_t number : numbers) records.erase(number);
    return {};
  }
  std::string erase_all() override {
    records.clear();
    return {};
  }

  std::map<uint64_t, std::string> records;
  std::string read_failure;
  std::string write_failure;
  // What other threads do while the disk reads or writes; may be empty.
  std::function<void()> meanwhile;
};

}  // namespace dyno
