// SPDX-License-Identifier: Apache-2.0
//
// Reads a write-ahead log (write_ahead_log.h), and tells a torn end from damage.
//
// A crash may break any record that was not synced, and leave later ones intact. But it leaves a
// sector of the broken one unwritten, so that it has zeros, or ends the file there. A broken record
// is therefore damaged if it lacks no sector, or if a later one says that it was synced.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "engine/disk/log/log_folder.h"
#include "protocol/shared_bytes.h"

namespace dyno {

struct LogEnd {
  enum class Kind : uint8_t {
    kClean,
    kTorn,        // A part of a record follows.
    kTornEarly,   // So do intact ones. Only a loss of power leaves that.
    kDamaged,     // Also if the first segment is missing.
    kRefused,     // By the visitor.
    kUnreadable,  // The disk has failed.
  };

  Kind kind = Kind::kClean;
  uint64_t next = 0;      // The number of the first record that was not taken.
  std::string text = {};  // Where that is, or why it cannot be read.
};

struct LogRecord {
  uint64_t number = 0;
  uint64_t segment = 0;
  SharedBytes payload;
};

// Visits the records from the beginning of that segment on, until visit() returns false.
[[nodiscard]] LogEnd read_log(LogFolder& folder, uint64_t segment,
                              const std::function<bool(const LogRecord&)>& visit);

}  // namespace dyno
