// SPDX-License-Identifier: Apache-2.0
#include "src/storage/sync_probe.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "engine/base/system_clock.h"

namespace dyno {

std::optional<int64_t> measure_sync_us(const std::string& folder) {
  constexpr int kProbes = 3;
  const std::string path = folder + "/sync-probe";
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return std::nullopt;
  std::optional<int64_t> least_us = INT64_MAX;
  for (int probe = 0; probe < kProbes && least_us; ++probe) {
    const int64_t began_us = monotonic_us();
    const bool is_synced = ::pwrite(file, "x", 1, 0) == 1 && ::fdatasync(file) == 0;
    least_us = std::min(*least_us, monotonic_us() - began_us);
    if (!is_synced) least_us.reset();
  }
  ::close(file);
  ::unlink(path.c_str());
  return least_us;
}

}  // namespace dyno
