// SPDX-License-Identifier: Apache-2.0
#include "src/network/open_files.h"

#include <sys/resource.h>

#include <algorithm>

#include "src/config/ring_membership.h"

namespace dyno {

int64_t own_files(const Config& config, int threads) {
  constexpr int64_t kAlways = 96;    // Listeners, the admin port, and what libraries open.
  constexpr int64_t kMonitor = 66;   // The monitoring port and its connections.
  constexpr int64_t kStorage = 256;  // RocksDB keeps its files open: enough for some gigabytes.
  constexpr int64_t kPerThread = 3;  // Its event loop, and its hints.
  RingMembership ring;
  const bool has_peers = read_membership(config, &ring).empty() && !ring.alone;
  // Each thread dials each node, and is dialed by it.
  const int64_t links = has_peers ? 2 * (std::ssize(ring.topology.nodes()) - 1) : 0;
  const bool has_storage = config.storage.mode.load() != StorageMode::kOff;
  return kAlways + threads * (kPerThread + links) + (has_storage ? kStorage : 0) +
         (config.monitor.listen.empty() ? 0 : kMonitor);
}

int64_t raise_open_files(int64_t maxclients, int64_t own_files) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return maxclients;
  const auto wanted = static_cast<rlim_t>(maxclients + own_files);
  const rlim_t highest = std::max(limit.rlim_max, wanted);
  const rlimit raised{highest, highest};
  if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) return maxclients;
  const rlimit allowed{limit.rlim_max, limit.rlim_max};
  if (::setrlimit(RLIMIT_NOFILE, &allowed) == 0) limit = allowed;
  const auto files = static_cast<int64_t>(std::min<rlim_t>(limit.rlim_cur, wanted));
  return std::max<int64_t>(files - own_files, 1);
}

}  // namespace dyno
