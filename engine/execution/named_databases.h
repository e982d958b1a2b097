// SPDX-License-Identifier: Apache-2.0
//
// The databases that a command names in its arguments, beside the one that its session has.
#pragma once

#include <cstddef>
#include <vector>

#include "engine/execution/command.h"

namespace dyno {

struct NamedDatabase {
  size_t argument = 0;
  int db = 0;  // As the client has given it, so there may be no such database.
};

// Of SELECT, SWAPDB, MOVE and COPY, without the arguments that are no numbers of 32 bits.
// REQUIRES: the arity is right.
[[nodiscard]] std::vector<NamedDatabase> named_databases(const CommandSpec& spec, Args args);

}  // namespace dyno
