// SPDX-License-Identifier: Apache-2.0
#include "src/os/spare_time.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <string>
#include <utility>

#include "protocol/number.h"

namespace dyno {

std::optional<uint64_t> spare_ticks(std::istream& stat, const SpareTime::Scope& scope) {
  size_t listed = 0;
  uint64_t of_all = 0;
  uint64_t of_scope = 0;
  for (std::string name; stat >> name && name.starts_with("cpu");) {
    uint64_t user = 0, niced = 0, system = 0, idle = 0, waiting_for_disk = 0;
    if (!(stat >> user >> niced >> system >> idle >> waiting_for_disk)) return std::nullopt;
    stat.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
    const std::optional<int64_t> processor = parse_int64(std::string_view(name).substr(3));
    if (!processor) continue;  // The first line has the sums.
    const uint64_t spare = idle + waiting_for_disk + (scope.outranks_niced_work ? niced : 0);
    ++listed;
    of_all += spare;
    if (std::ranges::binary_search(scope.processors, *processor)) of_scope += spare;
  }
  if (listed == 0) return std::nullopt;
  // LXCFS shows a container only its own processors, numbered from 0.
  return listed <= scope.processors.size() ? of_all : of_scope;
}

std::optional<SpareTime> read_spare_time() {
  // The affinity reflects the cpuset, and both may change while the process runs.
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0) return std::nullopt;
  SpareTime::Scope scope{.outranks_niced_work = ::getpriority(PRIO_PROCESS, 0) <= 0};
  for (int processor = 0; processor < CPU_SETSIZE; ++processor) {
    if (CPU_ISSET(processor, &allowed)) scope.processors.push_back(processor);
  }
  std::ifstream stat("/proc/stat");
  const std::optional<uint64_t> ticks = spare_ticks(stat, scope);
  if (!ticks) return std::nullopt;
  return SpareTime{std::move(scope),
                   static_cast<double>(*ticks) / static_cast<double>(::sysconf(_SC_CLK_TCK))};
}

}  // namespace dyno
