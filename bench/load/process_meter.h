// SPDX-License-Identifier: Apache-2.0
// CPU time and resident memory of processes on this machine. CPU time is the scheduler's account of
// all threads, including those that have ended.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace dyno::bench {

/// CPU nanoseconds of all threads so far; nothing when there is no such process.
std::optional<uint64_t> process_cpu_ns(int pid);
/// The sum over all `pids`; nothing when one of them is missing.
std::optional<uint64_t> processes_cpu_ns(const std::vector<int>& pids);
/// Resident bytes.
std::optional<uint64_t> process_resident_bytes(int pid);
/// CPU nanoseconds of this process.
uint64_t own_cpu_ns();

}  // namespace dyno::bench
