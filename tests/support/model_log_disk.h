// SPDX-License-Identifier: Apache-2.0
//
// A log (ring/core/log_disk.h) whose progress the test sets. As it begins, nothing waits for it.
#pragma once

#include "ring/core/log_disk.h"

namespace dyno {

struct ModelLogDisk final : LogDisk {
  LogPosition end() override { return appended; }
  bool has(LogPosition position) override { return position <= synced; }
  bool is_failing() override { return fails; }

  LogPosition appended = 0;
  LogPosition synced = 0;
  bool fails = false;
};

}  // namespace dyno
