// SPDX-License-Identifier: Apache-2.0
//
// Loads an RDB file straight into the keyspace of a node that neither replicates nor has a disk.
// The calling thread splits the file into batches of keys, and all threads decode and insert them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "src/transfer/formats/omissions.h"
#include "src/transfer/formats/plain_file.h"
#include "src/transfer/formats/transfer_context.h"

namespace dyno {

// The error for a file that has commands between its keys, which only a client can run. Some of
// the keys have been loaded then.
inline constexpr char kRdbHasCommands[] = "the file has commands between its keys";

// Returns the error. `progress` gets the bytes read so far; false ends the load with an error.
// REQUIRES: the keyspace is empty.
[[nodiscard]] std::string load_in_parallel(const TransferContext& context, FileSource& file,
                                           Omissions& omissions,
                                           const std::function<bool(uint64_t)>& progress);

}  // namespace dyno
