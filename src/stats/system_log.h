// SPDX-License-Identifier: Apache-2.0
//
// Lines for the machine's syslog, as datagrams of RFC 3164. Unlike syslog(3), it never waits for a
// reader that stalls. Thread-safe.
#pragma once

#include <string_view>

#include "src/config/config.h"

namespace dyno {

// False if the line was not taken; errno then says why. `line` has no line end.
[[nodiscard]] bool send_to_syslog(const Config::Log& config, LogLevel level, std::string_view line);

}  // namespace dyno
