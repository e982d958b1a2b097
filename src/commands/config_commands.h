// SPDX-License-Identifier: Apache-2.0
//
// What CONFIG SET does, for the other commands that change a setting.
#pragma once

#include <span>

#include "src/config/config.h"

namespace dyno {

class Log;
struct Context;

// Changes all of these settings or none, logs who has changed them, and replies.
void set_config(Context& c, ConfigTable& table, const Log& log,
                std::span<const ConfigTable::Pair> pairs);

[[nodiscard]] bool has_access(Context& c, GuardedAccess access);

}  // namespace dyno
