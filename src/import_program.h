// SPDX-License-Identifier: Apache-2.0
//
// dyno-server --import: a client that imports files of Redis into a running node or ring.
#pragma once

#include <span>

namespace dyno {

// `args` follow --import. Returns the exit code.
[[nodiscard]] int run_import_program(std::span<char* const> args);

}  // namespace dyno
