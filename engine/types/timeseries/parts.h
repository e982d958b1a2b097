// SPDX-License-Identifier: Apache-2.0
//
// How a series is replicated: part_format.h has its parts, and series_record.h what merges them.
#pragma once

#include <optional>
#include <string_view>

#include "engine/replica/part_ops.h"
#include "engine/types/timeseries/sample.h"

namespace dyno::timeseries {

extern const PartOps kPartOps;

// The samples that merging, telling or retracting something of that name uses, if any.
[[nodiscard]] std::optional<TimeRange> times_of_part(std::string_view name);
// Where PartOps::tell_all() goes on.
[[nodiscard]] Time time_of_cursor(const PartCursor& cursor);

}  // namespace dyno::timeseries
