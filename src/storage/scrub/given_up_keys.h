// SPDX-License-Identifier: Apache-2.0
//
// Counts the keys that a salvage gives up, and names the first of them in the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/disk/checkpoint/record.h"
#include "src/stats/log.h"

namespace dyno {

class GivenUpKeys {
 public:
  explicit GivenUpKeys(const Log& log) : log_(log) {}

  // Fit for a line of INFO.
  [[nodiscard]] static std::string describe(int db, std::string_view key) {
    std::string name(key.substr(0, kToldNameBytes));
    const auto is_odd = [](char each) { return each < ' ' || each > '~'; };
    std::ranges::replace_if(name, is_odd, '?');
    return "'" + name + "' in database " + std::to_string(db);
  }

  void add(const RecordKey& key) {
    if (++count_ > kToldMax) return;
    log_.write(LogLevel::kWarning, "a value is given up", {{"key", describe(key.db, key.name)}});
  }
  [[nodiscard]] uint64_t count() const { return count_; }

 private:
  static constexpr size_t kToldNameBytes = 128;
  static constexpr uint64_t kToldMax = 1000;

  const Log& log_;
  uint64_t count_ = 0;
};

}  // namespace dyno
