// SPDX-License-Identifier: Apache-2.0
//
// Logs writes that lost to a concurrent one, if ring.log_conflicts is set: the key, its type and
// the stamp of the lost write. Writes at most kLinesPerSecond; the next line counts those left out.
// Thread-safe; when off, it only costs the test of a flag.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "engine/keyspace/entry.h"
#include "engine/replica/delta/stamp.h"
#include "src/stats/log.h"

namespace dyno {

class ConflictLog {
 public:
  static constexpr int64_t kLinesPerSecond = 10;
  static constexpr size_t kKeyBytesMax = 256;  // A longer key is cut.

  ConflictLog(const Log& log, const std::atomic<bool>& is_on) : log_(log), is_on_(is_on) {}

  void write(std::string_view key, Type type, Stamp lost, int64_t unix_ms);

 private:
  const Log& log_;
  const std::atomic<bool>& is_on_;
  std::atomic<int64_t> second_{0};
  std::atomic<int64_t> lines_{0};  // Of that second.
  std::atomic<int64_t> left_out_{0};
};

}  // namespace dyno
