// SPDX-License-Identifier: Apache-2.0
//
// The kernel's limit on open files, which bounds how many clients can be connected.
#pragma once

#include <cstdint>

#include "src/config/config.h"

namespace dyno {

// The files that clients must leave to a node with so many network threads.
[[nodiscard]] int64_t own_files(const Config& config, int threads);

// Raises the process' soft limit as far as possible, since a large data set on disk and links to
// other nodes need files, however many clients there are. Also tries to raise the hard limit if
// `maxclients` connections do not fit. Returns the number of clients that fit, at most
// `maxclients`. Never lowers a limit.
[[nodiscard]] int64_t raise_open_files(int64_t maxclients, int64_t own_files);

}  // namespace dyno
