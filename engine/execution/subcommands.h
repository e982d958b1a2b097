// SPDX-License-Identifier: Apache-2.0
//
// What all commands with subcommands share.
#pragma once

#include <string>

#include "engine/execution/session.h"

namespace dyno {

struct Context;

// The body of "CONFIG HELP" and its like: lists the rows of the container's subcommands.
void reply_help(Context& c);

// The error for too many arguments to a subcommand whose arity sets no end.
[[nodiscard]] std::string wrong_subcommand(Args args);

}  // namespace dyno
