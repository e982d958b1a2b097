// SPDX-License-Identifier: Apache-2.0
//
// The sections Keyspace and Keysizes of INFO for a whole rack.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"

namespace dyno {

// Whether the reply to this INFO has the section.
[[nodiscard]] bool asks_for_keyspace(Args args);
[[nodiscard]] bool asks_for_key_sizes(Args args);
// A reply to INFO, with the sums of `replies` to INFO keyspace in place of its own counts. If there
// are none, or one is an error, its counts stay, and a line keyspace_partial:1 follows them.
// Likewise for the sizes.
[[nodiscard]] std::string with_keyspace_of(std::string_view own,
                                           const std::vector<std::string>& replies);

}  // namespace dyno
