// SPDX-License-Identifier: Apache-2.0
//
// Damage to the files of a RocksDB store that RocksDB itself overlooks: it would create a new store
// if the list of files is missing, and ignores logs that are missing or damaged near their end.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "engine/disk/log_damage.h"
#include "engine/disk/store_failure.h"

namespace dyno {

// In the text of damage: the journal (rocks_journal.h) does not go on where the files end.
inline constexpr std::string_view kFirstPage = "the first page";

// Calls visit(path of a log), the oldest first, until it returns a failure. Returns that, or why
// the directory cannot be listed.
[[nodiscard]] std::string for_each_log(const std::string& path,
                                       const std::function<std::string(const std::string&)>& visit);

[[nodiscard]] uint64_t bytes_of_logs(const std::string& path);

// The path of the list of files (MANIFEST), which is a log, too. Empty if CURRENT cannot be read.
[[nodiscard]] std::string list_of_files(const std::string& path);

// Says what is wrong with the list of files in that directory; empty: nothing is. This and all
// below are reliable only while nobody changes the store.
[[nodiscard]] std::string find_list_damage(const std::string& path);

// The same for its logs. `part` is how much of each to look at.
[[nodiscard]] std::string find_damaged_log(const std::string& path, LogPart part);

// The same for the ends of logs that were filled with zeros in advance; cuts those that are sound.
[[nodiscard]] std::string cut_zeros_of_logs(const std::string& path);

// Whether the latest log ends with a part of a write.
[[nodiscard]] bool has_torn_write(const std::string& path);

// Whether the store was refused because of its logs. If the oldest of them seems to be missing, the
// list of files may have lost its end instead, and with it files that RocksDB would then delete.
[[nodiscard]] bool blames_logs(const std::string& path, std::string_view refusal);

// Cuts each log where it is damaged. Returns why that failed.
[[nodiscard]] std::string cut_logs_at_damage(const std::string& path);

// Copies the logs to another directory. Returns why that failed.
[[nodiscard]] std::string copy_logs(const std::string& path, const std::string& to);

// Notes that a process has opened the store, so that from now on it must have the log that this
// has begun, or a later one, and all that is in its list of files.
void note_opened(const std::string& path);

}  // namespace dyno
