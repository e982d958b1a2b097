// SPDX-License-Identifier: Apache-2.0
//
// The log of a durable node as the lane of one network thread sees it (ring/core/log_disk.h).
#pragma once

#include "ring/core/log_disk.h"
#include "src/peers/host/lane_host.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"

namespace dyno {

class LaneLog final : public LogDisk {
 public:
  LaneLog(const DiskTier& disks, LaneHost& thread) : disks_(disks), thread_(thread) {}

  [[nodiscard]] LogPosition end() override { return log().replies_wait() ? log().appended() : 0; }
  [[nodiscard]] bool has(LogPosition position) override {
    if (position <= log().safe()) return true;
    // The disk may have progressed before it knew that the thread waits.
    thread_.await_disk();
    return position <= log().safe();
  }
  [[nodiscard]] bool is_failing() override { return log().is_failing(); }

 private:
  // Lanes are made before the log is opened, and run after that.
  [[nodiscard]] WriteLog& log() { return disks_.storage()->log(); }

  const DiskTier& disks_;
  LaneHost& thread_;
};

}  // namespace dyno
