// SPDX-License-Identifier: Apache-2.0
//
// The commands that move elements of a list or members of a sorted set to a key of another owner
// (composed_commands.h). They read the source, write the destination, and then remove from the
// source.
#pragma once

#include <string>
#include <string_view>

#include "src/routing/transactions/locked_steps.h"

namespace dyno {

// It is one of them, and its second key is the destination.
[[nodiscard]] bool is_move(const CommandSpec& spec);
// `if_empty` is the command's reply when nothing moves.
// REQUIRES: both keys are locked, and the arguments are valid.
[[nodiscard]] std::string run_composed_move(LockedSteps& steps, const CommandSpec& spec, Args args,
                                            std::string_view if_empty);

// The reply of a step that follows a write: its error would say that nothing has happened.
[[nodiscard]] std::string after_write(std::string reply);

}  // namespace dyno
