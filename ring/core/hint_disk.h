// SPDX-License-Identifier: Apache-2.0
//
// Where a lane keeps the hints that memory has no room for (hint_shelf.h), in segments of bytes.
// The driver implements it. No call waits for the disk, and nothing has to survive the process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace dyno {

// Used by the lane's thread only.
class HintDisk {
 public:
  using SegmentId = uint64_t;
  enum class Read : uint8_t {
    kDone,
    kNotYet,  // The driver drains the lane again when there is a result.
    kLost,    // The segment could not be written or read, or is damaged.
  };

  virtual ~HintDisk() = default;

  // Nothing if the disk is too far behind, or has just failed.
  [[nodiscard]] virtual std::optional<SegmentId> write(std::string bytes) = 0;
  // After any result but kNotYet, the segment may only be erased.
  [[nodiscard]] virtual Read read(SegmentId id, std::string* bytes) = 0;
  virtual void erase(SegmentId id) = 0;
};

}  // namespace dyno
