// SPDX-License-Identifier: Apache-2.0
//
// What commands need of a collection that is partly on disk (shared/pages.h). A command that is not
// listed in command_reach.cc needs all of it.
#pragma once

#include <cstddef>

#include "engine/execution/command.h"
#include "engine/paging/reach.h"

namespace dyno {

// One key of a command line whose number of arguments is right. They may be invalid otherwise.
struct CommandKey {
  const CommandSpec& spec;
  Args args;
  size_t index;      // Of the key, among the arguments.
  bool is_recorded;  // The command's changes go to replicas or to a log.
  // Null while the command waits behind another: then no other slot than the key's is locked.
  Context* context = nullptr;
};

// Adds what the command's body would use of the key's value if it ran now. What it needs may depend
// on pages that are missing: ask again when they are there.
void add_command(const CommandKey& key, Reach* reach);

}  // namespace dyno
