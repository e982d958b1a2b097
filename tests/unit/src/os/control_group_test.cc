// SPDX-License-Identifier: Apache-2.0
//
// The limits of control groups, read from trees as containers and systemd lay them out.
#include "src/os/control_group.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <fstream>
#include <map>
#include <string>

namespace dyno::control_group_test {
namespace {

// `files` are below /sys/fs/cgroup.
GroupLimits limits_of(const std::string& groups, std::map<std::string, std::string> files) {
  const auto root =
      std::filesystem::temp_directory_path() / ("dyno-groups-" + std::to_string(::getpid()));
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    const auto path = (root / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  const GroupLimits limits = read_group_limits(root);
  std::filesystem::remove_all(root);
  return limits;
}

TEST_CASE("a container sees its group at the top") {
  const auto limits = limits_of("0::/", {{"cpu.max", "150000 100000"}, {"memory.max", "4096"}});
  CHECK(limits.cores == 2);
  CHECK(limits.memory_bytes == 4096);
}

TEST_CASE("a service has the least limits of its group and of those above it") {
  const auto limits = limits_of("0::/system.slice/dyno.service",
                                {{"system.slice/cpu.max", "800000 100000"},
                                 {"system.slice/memory.max", "4096"},
                                 {"system.slice/dyno.service/cpu.max", "300000 100000"},
                                 {"system.slice/dyno.service/memory.max", "max"},
                                 {"system.slice/other.service/memory.max", "1"}});
  CHECK(limits.cores == 3);
  CHECK(limits.memory_bytes == 4096);
}

TEST_CASE("version 1 has a tree for each controller, and may show the host's path") {
  const auto limits = limits_of("5:memory:/docker/abc\n4:cpu,cpuacct:/docker/abc\n0::/",
                                {{"cpu/cpu.cfs_quota_us", "50000"},
                                 {"cpu/cpu.cfs_period_us", "100000"},
                                 {"memory/docker/abc/memory.limit_in_bytes", "8192"}});
  CHECK(limits.cores == 1);
  CHECK(limits.memory_bytes == 8192);
}

TEST_CASE("files that name no limit set none") {
  const auto limits = limits_of("4:cpu:/\n0::/", {{"cpu.max", "max 100000"},
                                                  {"memory.max", "max"},
                                                  {"cpu/cpu.cfs_quota_us", "-1"},
                                                  {"cpu/cpu.cfs_period_us", "100000"}});
  CHECK(limits.cores == INT64_MAX);
  CHECK(limits.memory_bytes == INT64_MAX);
}

}  // namespace
}  // namespace dyno::control_group_test
