// SPDX-License-Identifier: Apache-2.0
//
// Whether a process may start on its storage.path, in its storage.mode.
#pragma once

#include <string>

#include "src/config/config.h"

namespace dyno {

// Makes the directory and locks it until the process ends, unless the node is a pure cache. Returns
// why the node must not start, with the remedies. Redis' procedure of restoring an RDB file leaves
// a durable directory durable, so storage.mode may change.
[[nodiscard]] std::string take_data_directory(Config& config);

}  // namespace dyno
