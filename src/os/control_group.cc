// SPDX-License-Identifier: Apache-2.0
#include "src/os/control_group.h"

#include <sched.h>
#include <sys/sysinfo.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <thread>

namespace dyno {
namespace {

namespace fs = std::filesystem;

// Without a limit, files say "max" or -1, or a huge number.
void lower_to_group(const fs::path& group, GroupLimits* limits) {
  int64_t quota_us = 0;
  int64_t period_us = 0;
  if (!(std::ifstream(group / "cpu.max") >> quota_us >> period_us)) {
    std::ifstream(group / "cpu.cfs_quota_us") >> quota_us;
    std::ifstream(group / "cpu.cfs_period_us") >> period_us;
  }
  if (quota_us > 0 && period_us > 0) {
    limits->cores = std::min(limits->cores, (quota_us - 1) / period_us + 1);
  }
  for (const char* name : {"memory.max", "memory.limit_in_bytes"}) {
    int64_t bytes = 0;
    std::ifstream(group / name) >> bytes;
    if (bytes > 0) limits->memory_bytes = std::min(limits->memory_bytes, bytes);
  }
}

}  // namespace

// A line is "number:controllers:path". Version 2 names no controllers; version 1 mounts a tree for
// each line, with a link for each of their names. A container may have its own group mounted as the
// top of the tree, although the path is the host's: the directories below then do not exist.
GroupLimits read_group_limits(const fs::path& root) {
  GroupLimits limits;
  std::ifstream lines(root / "proc/self/cgroup");
  std::string number;
  std::string controllers;
  std::string path;
  while (std::getline(lines, number, ':') && std::getline(lines, controllers, ':') &&
         std::getline(lines, path)) {
    fs::path group = root / "sys/fs/cgroup" / controllers.substr(0, controllers.find(','));
    lower_to_group(group, &limits);
    for (const fs::path& name : fs::path(path).relative_path()) {
      lower_to_group(group /= name, &limits);
    }
  }
  return limits;
}

int usable_cores() {
  cpu_set_t allowed;
  const int64_t cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                            ? CPU_COUNT(&allowed)
                            : int64_t{std::thread::hardware_concurrency()};
  return static_cast<int>(std::clamp<int64_t>(cores, 1, read_group_limits().cores));
}

int64_t usable_memory_bytes() {
  struct sysinfo machine;
  ::sysinfo(&machine);
  return std::min(static_cast<int64_t>(machine.totalram) * machine.mem_unit,
                  read_group_limits().memory_bytes);
}

}  // namespace dyno
