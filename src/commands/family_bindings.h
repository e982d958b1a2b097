// SPDX-License-Identifier: Apache-2.0
//
// Gives each family of commands the parts of the process that it uses. A family is a struct of
// those parts (families.h) that names its rows in `kRows`. A command gets only its own family's.
//
// Filled before the first thread starts, constant afterwards.
#pragma once

#include <any>
#include <vector>

#include "engine/execution/command.h"
#include "protocol/check.h"

namespace dyno {

class FamilyBindings {
 public:
  explicit FamilyBindings(const CommandTable& commands)
      : commands_(commands), by_row_(commands.all().size()) {}

  // REQUIRES: the table has the family's rows.
  template <class Family>
  void bind(const Family& family) {
    for (const CommandSpec& row : Family::kRows) {
      by_row_[commands_.index_of(*commands_.find_name(row.name))] = family;
    }
  }
  // REQUIRES: the table's row `spec` is of that family, which is bound.
  template <class Family>
  [[nodiscard]] const Family& of(const CommandSpec& spec) const {
    const auto* family = std::any_cast<Family>(&by_row_[commands_.index_of(spec)]);
    DYNO_CHECK(family != nullptr);
    return *family;
  }

 private:
  const CommandTable& commands_;
  std::vector<std::any> by_row_;
};

}  // namespace dyno
