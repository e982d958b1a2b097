// SPDX-License-Identifier: Apache-2.0
//
// Commands and categories of Redis and Valkey that do not exist here. Rules for users may name them
// all the same, so that their users can be taken over as they are.
#pragma once

#include <string_view>

namespace dyno {

// `name` in lower case: "failover", "module|load", "cluster|meet".
[[nodiscard]] bool is_absent_command(std::string_view name);

}  // namespace dyno
