// SPDX-License-Identifier: Apache-2.0
#include "src/network/open_files.h"

#include <sys/resource.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>

namespace dyno {
namespace {

// Raises the process' soft limit as far as possible, since a large data set on disk and links to
// other nodes need files, however many clients there are. Also tries to raise the hard limit if
// `maxclients` connections do not fit. Returns the number of clients that fit, at most
// `maxclients`. Never lowers a limit.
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

}  // namespace

OpenFiles::OpenFiles(Config& config, ConfigTable& table, int threads, size_t nodes)
    : config_(config), threads_(threads) {
  follow(nodes);
  table.on_change("maxclients", [this]() -> std::optional<std::string> {
    const int64_t changed = config_.client.maxclients;
    const int64_t fitting = raise_open_files(changed, own_files());
    if (fitting >= changed) return std::nullopt;
    return "The operating system is not able to handle the specified number of clients, try with " +
           std::to_string(fitting);
  });
}

void OpenFiles::follow(size_t nodes) {
  if (nodes_.exchange(nodes) >= nodes) return;
  const int64_t wanted = config_.client.maxclients;
  const int64_t possible = raise_open_files(wanted, own_files());
  if (possible >= wanted) return;
  std::fprintf(stderr, "client.maxclients is lowered from %lld to %lld: see ulimit -n\n",
               static_cast<long long>(wanted), static_cast<long long>(possible));
  config_.client.maxclients = possible;
}

int64_t OpenFiles::own_files() const {
  constexpr int64_t kAlways = 96;    // Listeners, the admin port, and what libraries open.
  constexpr int64_t kMonitor = 66;   // The monitoring port and its connections.
  constexpr int64_t kStorage = 256;  // RocksDB keeps its files open: enough for some gigabytes.
  constexpr int64_t kPerThread = 3;  // Its event loop, and its hints.
  // Each thread dials each node, and is dialed by it.
  const int64_t links = 2 * (static_cast<int64_t>(nodes_.load()) - 1);
  const bool has_storage = config_.storage.mode.load() != StorageMode::kOff;
  return kAlways + threads_ * (kPerThread + links) + (has_storage ? kStorage : 0) +
         (config_.monitor.listen.empty() ? 0 : kMonitor);
}

}  // namespace dyno
