// SPDX-License-Identifier: Apache-2.0
// A server's INFO figures before and after a run: only those that help to interpret a benchmark.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno::bench {

/// Names and values, in INFO's order; empty when the server has none.
using InfoFigures = std::vector<std::pair<std::string, double>>;

/// Extracts the reported figures from an INFO text.
InfoFigures parse_info(std::string_view text);
/// after - before for counters; the value after the run for gauges (used_memory …).
InfoFigures info_delta(const InfoFigures& before, const InfoFigures& after);

}  // namespace dyno::bench
