// SPDX-License-Identifier: Apache-2.0
#include "engine/base/system_clock.h"

#include <time.h>

#include <algorithm>
#include <atomic>

namespace dyno {
namespace {

int64_t clock_us(clockid_t id) {
  timespec now;
  ::clock_gettime(id, &now);
  return int64_t{now.tv_sec} * 1000000 + now.tv_nsec / 1000;
}

// The Unix time at which the machine started, by the machine's clock. A thread may be preempted
// between two readings, which makes their difference larger.
int64_t machine_boot_us() {
  int64_t least = INT64_MAX;
  for (int i = 0; i < 3; ++i) {
    const int64_t up_us = clock_us(CLOCK_BOOTTIME);
    least = std::min(least, clock_us(CLOCK_REALTIME) - up_us);
  }
  return least;
}

// The same by this process's time; 0: that is the machine's.
std::atomic<int64_t> boot_us{0};

}  // namespace

int64_t unix_time_ms() {
  return unix_time_us() / 1000;
}

int64_t unix_time_us() {
  const int64_t base_us = boot_us.load(std::memory_order_relaxed);
  return base_us + clock_us(base_us == 0 ? CLOCK_REALTIME : CLOCK_BOOTTIME);
}

int64_t monotonic_us() {
  return clock_us(CLOCK_BOOTTIME);
}

void detach_unix_time() {
  boot_us.store(machine_boot_us());
}

void shift_unix_time(int64_t ms) {
  boot_us.fetch_add(ms * 1000);
}

int64_t machine_ahead_ms() {
  const int64_t base_us = boot_us.load();
  return base_us == 0 ? 0 : (machine_boot_us() - base_us) / 1000;
}

}  // namespace dyno
