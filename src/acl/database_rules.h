// SPDX-License-Identifier: Apache-2.0
//
// The databases that a selector may use, by the rules of Valkey 9.1:
//
//   rule := alldbs | resetdbs | db=number(,number)*          each replaces the one before
//
// A command needs the database of its session if it reads or writes there, and those that it names.
// FLUSHALL needs alldbs.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "engine/execution/command.h"

namespace dyno {

class DatabaseRules {
 public:
  [[nodiscard]] static bool is_rule(std::string_view rule);
  // Returns why not, as Valkey words it. REQUIRES: is_rule().
  [[nodiscard]] std::string apply(std::string_view rule);

  [[nodiscard]] bool allows_all() const { return !only_; }
  [[nodiscard]] bool allows(int db) const { return !only_ || only_->contains(db); }
  // If the command may not run in `db`: the argument that names a forbidden database, or else 0.
  [[nodiscard]] std::optional<size_t> refuse(const CommandSpec& spec, Args args, int db) const;

  // "alldbs", "db=1,3", or nothing for none.
  [[nodiscard]] std::string describe() const;

 private:
  std::optional<std::set<int>> only_;
};

}  // namespace dyno
