// SPDX-License-Identifier: Apache-2.0
// Reads the CPU clocks of other processes, and /proc; a process that ended yields nothing rather
// than a wrong figure.
#include "bench/load/process_meter.h"

#include <time.h>

#include <cstdio>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>

namespace dyno::bench {

namespace {

std::string slurp(const std::string& path) {
  std::ifstream file(path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

uint64_t nanoseconds(const timespec& time) {
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(time.tv_nsec);
}

}  // namespace

std::optional<uint64_t> process_cpu_ns(int pid) {
  clockid_t account;
  timespec used;
  if (clock_getcpuclockid(pid, &account) != 0) return std::nullopt;
  if (clock_gettime(account, &used) != 0) return std::nullopt;
  return nanoseconds(used);
}

std::optional<uint64_t> processes_cpu_ns(const std::vector<int>& pids) {
  uint64_t sum = 0;
  for (const int pid : pids) {
    const auto one = process_cpu_ns(pid);
    if (!one) return std::nullopt;
    sum += *one;
  }
  if (pids.empty()) return std::nullopt;
  return sum;
}

std::optional<uint64_t> process_resident_bytes(int pid) {
  for (const char* file : {"/smaps_rollup", "/status"}) {
    const std::string text = slurp("/proc/" + std::to_string(pid) + file);
    for (const char* name : {"\nRss:", "\nVmRSS:"}) {
      const size_t at = text.find(name);
      unsigned long long kilobytes = 0;
      if (at != std::string::npos &&
          std::sscanf(text.c_str() + at + std::strlen(name), "%llu", &kilobytes) == 1) {
        return uint64_t{kilobytes} * 1024;
      }
    }
  }
  return std::nullopt;
}

uint64_t own_cpu_ns() {
  timespec used;
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return nanoseconds(used);
}

}  // namespace dyno::bench
