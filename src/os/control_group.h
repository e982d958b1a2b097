// SPDX-License-Identifier: Apache-2.0
//
// The limits that a container or an init system has set for this process: those of its control
// group and of all groups above it, in either version of Linux's interface (cgroups(7)). A file
// that is missing or has no number sets no limit.
#pragma once

#include <cstdint>
#include <filesystem>

namespace dyno {

// INT64_MAX: none.
struct GroupLimits {
  int64_t cores = INT64_MAX;  // The quota of processor time, rounded up.
  int64_t memory_bytes = INT64_MAX;
};

// `root` has the directories proc and sys.
[[nodiscard]] GroupLimits read_group_limits(const std::filesystem::path& root = "/");

// How many processors this process may keep busy: those of the machine, unless its affinity or its
// quota is less. At least 1.
[[nodiscard]] int usable_cores();
// The machine's memory, unless the limit is less.
[[nodiscard]] int64_t usable_memory_bytes();

}  // namespace dyno
