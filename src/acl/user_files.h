// SPDX-License-Identifier: Apache-2.0
//
// CONFIG REWRITE, with the users: after it, a restart finds them as they are now. They go to
// client.acl_file, or else to the lines of a redis.conf. A TOML file has no such lines, and gets an
// ACL file beside it.
#pragma once

#include <optional>
#include <string>

#include "src/acl/acl.h"
#include "src/config/config.h"

namespace dyno {

// Returns the error as ConfigTable::rewrite() does.
[[nodiscard]] std::optional<std::string> rewrite_with_users(ConfigTable& table, Acl& acl);

}  // namespace dyno
