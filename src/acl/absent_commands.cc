// SPDX-License-Identifier: Apache-2.0
#include "src/acl/absent_commands.h"

#include <algorithm>

#include "engine/execution/absent_features.h"

namespace dyno {
namespace {

// The categories and the administration of Redis 8.12 and Valkey 9.2 that Dyno has not, in the
// order of bytes.
// clang-format off
constexpr std::string_view kNames[] = {
    "acl|delrole", "acl|digest", "acl|getrole", "acl|roles", "acl|setrole",
    "client|import-source",
    "cluster|addslots", "cluster|addslotsrange", "cluster|bumpepoch",
    "cluster|cancelslotmigrations", "cluster|count-failure-reports", "cluster|delslots",
    "cluster|delslotsrange", "cluster|failover", "cluster|flushslot", "cluster|flushslots",
    "cluster|forget", "cluster|getslotmigrations", "cluster|links", "cluster|meet",
    "cluster|migrateslots", "cluster|migration", "cluster|replicate", "cluster|reset",
    "cluster|saveconfig", "cluster|set-config-epoch", "cluster|setslot", "cluster|slot-stats",
    "cluster|syncslots", "config|info", "failover", "module|load", "module|loadex", "module|unload",
    "psync", "script|debug", "trimslots",
};
// clang-format on
static_assert(std::is_sorted(std::begin(kNames), std::end(kNames)));

}  // namespace

bool is_absent_command(std::string_view name) {
  if (std::binary_search(std::begin(kNames), std::end(kNames), name)) return true;
  // A rule for search may be a misspelling of a command that Dyno has.
  const std::string_view feature = absent_feature(name.substr(0, name.find('|')));
  return !feature.empty() && feature != kAbsentPartOfSearch &&
         name.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) == name.npos;
}

}  // namespace dyno
