// SPDX-License-Identifier: Apache-2.0
//
// docs/reference/commands.md, generated from the command table by `dyno-server --print-commands`.
#pragma once

#include <string>

#include "engine/execution/command.h"

namespace dyno {

// Markdown: a section for each group, a line for each command.
[[nodiscard]] std::string command_page(const CommandTable& commands);

}  // namespace dyno
