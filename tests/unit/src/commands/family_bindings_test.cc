// SPDX-License-Identifier: Apache-2.0
//
// Which parts of the process a command gets.
#include "src/commands/family_bindings.h"

#include <doctest/doctest.h>

#include "tests/support/engine_client.h"

namespace dyno::family_bindings_test {

struct Strings {
  static constexpr auto& kRows = kStringCommands;
  int& counter;
};
struct Scripts {
  static constexpr auto& kRows = kScriptCommands;
  std::string name;
};

TEST_CASE("each command and subcommand gets the parts of its own family") {
  const std::array families{kStringCommands, kListCommands, kScriptCommands};
  const auto commands = table_of(families);
  FamilyBindings bindings(*commands);
  int counter = 0;
  bindings.bind(Strings{counter});
  bindings.bind(Scripts{"lua"});
  for (const CommandSpec& row : kStringCommands) {
    CHECK(&bindings.of<Strings>(*commands->find_name(row.name)).counter == &counter);
  }
  CHECK(bindings.of<Scripts>(*commands->find_name("script|load")).name == "lua");
}

}  // namespace dyno::family_bindings_test
