// SPDX-License-Identifier: Apache-2.0
//
// Which source a program was built from. Defined in a generated file, so that a new commit
// recompiles nothing else.
#pragma once

#include <string>

namespace dyno {

// Such as "dca69c23" or "dca69c23-dirty"; "unknown" for a tree that is neither a clone nor an
// archive made by git.
[[nodiscard]] const char* source_commit();

// What --version prints behind the program's name.
[[nodiscard]] inline std::string version_and_commit() {
  return DYNO_VERSION " (commit " + std::string(source_commit()) + ")";
}

}  // namespace dyno
