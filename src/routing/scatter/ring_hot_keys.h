// SPDX-License-Identifier: Apache-2.0
//
// The reply of HOTKEYS GET for several nodes.
#pragma once

#include <string>
#include <vector>

namespace dyno {

// Adds up the times and bytes of `replies`, of which none is an error and the first is this node's.
[[nodiscard]] std::string summed_hot_keys(const std::vector<std::string>& replies, int protocol);

}  // namespace dyno
