// SPDX-License-Identifier: Apache-2.0
//
// The rows of the commands TS.*, by their files.
#pragma once

#include <span>

#include "engine/execution/command.h"
#include "engine/types/data_type.h"
#include "engine/types/timeseries/entry_form.h"

namespace dyno::timeseries {

inline constexpr CommandGroup kGroup = command_group(kTimeSeries);
inline constexpr KeyRange kFirstKey{1, 1, 1};
inline constexpr std::string_view kSince = "8.0.0";

[[nodiscard]] constexpr CommandSpec following(CommandSpec spec, bool (*follows_links)(Args)) {
  spec.follows_links = follows_links;
  return spec;
}
[[nodiscard]] inline bool always(Args /*args*/) {
  return true;
}

extern const std::span<const CommandSpec> kWriteCommands;
extern const std::span<const CommandSpec> kReadCommands;
extern const std::span<const CommandSpec> kRuleCommands;
extern const std::span<const CommandSpec> kLabelCommands;

}  // namespace dyno::timeseries
