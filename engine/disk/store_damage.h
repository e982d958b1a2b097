// SPDX-License-Identifier: Apache-2.0
//
// Damage to the files of a RocksDB store that RocksDB itself overlooks: it would create a new store
// if the list of files is missing, and ignores logs that are missing or damaged near their end.
#pragma once

#include <string>

#include "engine/disk/log_damage.h"

namespace dyno {

// Says what is wrong with the files in that directory; empty: nothing is. `part` is how much of
// each log to look at. REQUIRES: no process has the store open.
[[nodiscard]] std::string find_store_damage(const std::string& path, LogPart part);

// The same for the ends of logs that were filled with zeros in advance; cuts those that are sound.
[[nodiscard]] std::string cut_zeros_of_logs(const std::string& path);

// Whether the latest log ends with a part of a write.
[[nodiscard]] bool has_torn_write(const std::string& path);

// Notes that a process has opened the store, so that from now on it must have the log that this
// has begun, or a later one.
void note_opened(const std::string& path);

}  // namespace dyno
