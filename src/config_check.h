// SPDX-License-Identifier: Apache-2.0
//
// What can only be checked of a configuration when the commands and the users are known. It reads
// files, but opens no connection and writes nothing.
#pragma once

#include <optional>
#include <string>

#include "engine/base/limits.h"
#include "src/config/config.h"

namespace dyno {

struct ConfigCheckResult {
  std::optional<std::string> error;  // The node must not start.
  std::string review;                // A line for each finding of src/config/setup_review.h.
};

// Also puts client.rename_commands into effect.
[[nodiscard]] ConfigCheckResult check_config(Config& config, const Limits& limits);

}  // namespace dyno
