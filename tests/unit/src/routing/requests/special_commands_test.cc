// SPDX-License-Identifier: Apache-2.0
//
// Which commands are not routed by their keys alone.
#include "src/routing/requests/special_commands.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/engine_client.h"
#include "tests/support/engine_families.h"

namespace dyno::special_commands_test {

TEST_CASE("commands are wide if they concern all keys") {
  const auto commands = table_of(kEngineFamilies);
  const SpecialCommands specials(*commands);
  const auto is_wide = [&](std::vector<std::string_view> args) {
    return specials.is_wide(*commands->find(args), args);
  };
  CHECK(specials.of(*commands->find_name("GET")) == Special::kNone);
  CHECK(specials.of(*commands->find_name("ZSCAN")) == Special::kElementScan);
  CHECK(is_wide({"KEYS", "*"}));
  CHECK(is_wide({"SORT", "k", "BY", "w*"}));
  CHECK(!is_wide({"SORT", "k"}));
  CHECK(!is_wide({"HSCAN", "k", "0"}));
  CHECK(!is_wide({"UNWATCH"}));
}

}  // namespace dyno::special_commands_test
