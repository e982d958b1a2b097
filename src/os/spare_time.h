// SPDX-License-Identifier: Apache-2.0
//
// Processor time that this process could have had: that in which the processors it may run on were
// idle, or did work of a lower priority than its own.
#pragma once

#include <cstdint>
#include <istream>
#include <optional>
#include <vector>

namespace dyno {

struct SpareTime {
  // What is counted. Only two readings that count the same can be subtracted.
  struct Scope {
    std::vector<int> processors;  // Ascending.
    bool outranks_niced_work = true;
    bool operator==(const Scope&) const = default;
  };
  Scope scope;
  double seconds = 0;  // Since the machine started.
};

// Nothing if the system does not say.
[[nodiscard]] std::optional<SpareTime> read_spare_time();

// The same in clock ticks, from the text of /proc/stat.
[[nodiscard]] std::optional<uint64_t> spare_ticks(std::istream& stat,
                                                  const SpareTime::Scope& scope);

}  // namespace dyno
