// SPDX-License-Identifier: Apache-2.0
//
// The errors that several parts of the coordinator give, in RESP.
#pragma once

#include <string>
#include <string_view>

#include "ring/core/request.h"

namespace dyno {

inline constexpr std::string_view kWithdrawnError = "-TRYAGAIN the request was withdrawn\r\n";
inline constexpr std::string_view kNoPrimaryError = "-TRYAGAIN no node is ready as the primary\r\n";
inline constexpr std::string_view kNoLeaderError =
    "-TRYAGAIN no leader with a majority has run the command in time\r\n";
inline constexpr std::string_view kUnknownOutcomeError =
    "-UNKNOWN write applied on 0 or more replicas; outcome unknown\r\n";

[[nodiscard]] inline std::string resp_error(std::string_view text) {
  return "-" + std::string(text) + "\r\n";
}

}  // namespace dyno
