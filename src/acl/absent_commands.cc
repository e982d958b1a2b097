// SPDX-License-Identifier: Apache-2.0
#include "src/acl/absent_commands.h"

#include <algorithm>

namespace dyno {
namespace {

// What COMMAND LIST of Redis 7.2 has and the command table here has not, in the order of bytes.
// clang-format off
constexpr std::string_view kNames[] = {
    "cluster|addslots", "cluster|addslotsrange", "cluster|bumpepoch",
    "cluster|count-failure-reports", "cluster|delslots", "cluster|delslotsrange",
    "cluster|failover", "cluster|flushslots", "cluster|forget", "cluster|links", "cluster|meet",
    "cluster|replicate", "cluster|reset", "cluster|saveconfig", "cluster|set-config-epoch",
    "cluster|setslot", "failover", "module|load", "module|loadex", "module|unload", "psync",
    "script|debug",
};
// clang-format on
static_assert(std::is_sorted(std::begin(kNames), std::end(kNames)));

}  // namespace

bool is_absent_command(std::string_view name) {
  return std::binary_search(std::begin(kNames), std::end(kNames), name);
}

}  // namespace dyno
