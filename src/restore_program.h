// SPDX-License-Identifier: Apache-2.0
//
// dyno-server --restore and --list-backups, for the directory or bucket that backup.path names.
#pragma once

#include <span>

namespace dyno {

// `args` follow the program's option. They return the exit code.
[[nodiscard]] int run_restore_program(std::span<char* const> args);
[[nodiscard]] int run_list_program(std::span<char* const> args);

}  // namespace dyno
