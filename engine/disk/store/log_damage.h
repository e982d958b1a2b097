// SPDX-License-Identifier: Apache-2.0
//
// Distinguishes a torn end of a RocksDB log, which a crash leaves behind, from damage before the
// end. Its list of files is such a log, and so was the write-ahead log up to disk format 5.
// RocksDB itself takes a record with a wrong length in the last block for a torn end, and
// would drop everything after it.
//
//   log     := blocks of 32 KiB
//   block   := records, then fewer than 7 zeros
//   record  := crc32c:u32 (masked, of type and bytes) length:u16 type:u8 bytes    little-endian
//   type    := 1 whole, 2 first, 3 middle, 4 last of several; 0: nothing was written after this
//
// The end counts as torn if no intact record follows the first broken one. In a log that was filled
// with zeros in advance, the last write may lack any of its sectors instead. So
// there the broken record must have a sector of zeros, and no later write may follow, as in etcd.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "engine/disk/log/segment.h"

namespace dyno {

// The largest write that replaces zeros.
inline constexpr size_t kZeroedWriteBytesMax = size_t{64} << 10;
// The most zeros after the last write.
inline constexpr size_t kZerosAheadMax = size_t{320} << 10;

struct LogDamage {
  size_t offset = 0;   // Of the first broken record in the file.
  std::string reason;  // Set if the file could not be read.
};

enum class LogPart { kLastBlock, kAll };

// Checks a part of a log. Returns nothing if it is intact or only its end is torn. REQUIRES: nobody
// writes to the log.
[[nodiscard]] std::optional<LogDamage> find_log_damage(const std::string& path, LogPart part);

// If the log ends with a sector of zeros, cuts it after its last whole write, unless it is damaged
// near there. REQUIRES: nobody writes to the log.
[[nodiscard]] std::optional<LogDamage> cut_log_zeros(const std::string& path);

// Whether anything but zeros follows the last whole write.
[[nodiscard]] bool is_log_torn(const std::string& path);

}  // namespace dyno
