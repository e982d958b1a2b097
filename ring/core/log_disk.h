// SPDX-License-Identifier: Apache-2.0
//
// The node's log of writes, where acknowledged writes must survive the end of all processes. A lane
// then holds back the reply to a write, and its acks of other nodes' writes, until the log has
// them. The driver implements it. No call waits for the disk.
#pragma once

#include <cstdint>

namespace dyno {

// Grows with what is written to the log. 0: there is nothing to wait for.
using LogPosition = uint64_t;

// Used by the lane's thread only.
class LogDisk {
 public:
  virtual ~LogDisk() = default;

  // Behind everything that the node has written or merged so far; 0 if nothing waits for the log.
  [[nodiscard]] virtual LogPosition end() = 0;
  // Whether everything up to there survives. If not, the driver drains the lane again when the disk
  // has made progress, or has failed.
  [[nodiscard]] virtual bool has(LogPosition position) = 0;
  // What the disk does not have is in memory only, for an unknown time.
  [[nodiscard]] virtual bool is_failing() = 0;
};

}  // namespace dyno
