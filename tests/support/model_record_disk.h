// SPDX-License-Identifier: Apache-2.0
//
// The records of the groups' logs (ring/consensus/log_records.h), on a disk whose progress the test
// may set.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "ring/consensus/log_records.h"

namespace dyno {

struct ModelRecordDisk final : RecordDisk {
  void put(std::string_view name, std::string_view bytes) override {
    puts.emplace_back(name, bytes);
  }
  void put_together(SharedRecords together) override {
    for (const auto& [name, bytes] : together) put(name, bytes.view());
  }
  LogPosition end() override { return puts.size(); }
  bool has(LogPosition position) override { return position <= synced; }
  uint64_t recoveries() override { return recovered; }
  std::string survival() override { return mark; }

  // What the next process finds.
  [[nodiscard]] Records records() const {
    std::map<std::string, std::string> kept;
    for (size_t i = 0; i < std::min<size_t>(synced, puts.size()); ++i)
      kept[puts[i].first] = puts[i].second;
    std::erase_if(kept, [](const auto& each) { return each.second.empty(); });
    return {kept.begin(), kept.end()};
  }

  Records puts;
  LogPosition synced = UINT64_MAX;
  uint64_t recovered = 0;
  std::string mark = "files";
};

}  // namespace dyno
