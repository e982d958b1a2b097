// SPDX-License-Identifier: Apache-2.0
//
// How many processors this process may keep busy.
#pragma once

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace dyno {

// Those of the machine, unless its affinity or the quota of its container is less. At least 1.
[[nodiscard]] inline int usable_cores() {
  cpu_set_t allowed;
  int64_t cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                      ? CPU_COUNT(&allowed)
                      : int64_t{std::thread::hardware_concurrency()};
  int64_t quota_us = 0;
  int64_t period_us = 0;
  // Without a limit the file begins with "max", which is no number.
  if (std::ifstream("/sys/fs/cgroup/cpu.max") >> quota_us >> period_us && period_us > 0) {
    cores = std::min(cores, (quota_us + period_us - 1) / period_us);
  }
  return static_cast<int>(std::max<int64_t>(cores, 1));
}

}  // namespace dyno
