// SPDX-License-Identifier: Apache-2.0
//
// The section Keyspace of INFO for a whole rack.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"

namespace dyno {

// Whether the reply to this INFO has the section.
[[nodiscard]] bool asks_for_keyspace(Args args);
// A reply to INFO, with the sums of `replies` to INFO keyspace in place of its own counts. If there
// are none, or one is an error, its counts stay, and a line keyspace_partial:1 follows them.
[[nodiscard]] std::string with_keyspace_of(std::string_view own,
                                           const std::vector<std::string>& replies);

}  // namespace dyno
