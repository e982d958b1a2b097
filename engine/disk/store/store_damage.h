// SPDX-License-Identifier: Apache-2.0
//
// Damage to the files of a RocksDB store that RocksDB itself overlooks: it would create a new store
// if the list of files is missing, and ignores logs that are missing or damaged near their end.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/disk/log/log_reader.h"
#include "engine/disk/store/log_damage.h"
#include "engine/disk/store/store_failure.h"

namespace dyno {

// In the text of damage: the log, or an old journal, does not go on where the data files end.
inline constexpr std::string_view kFirstPage = "the first page";
inline constexpr std::string_view kLogBeginsLater = "the log begins later";

// Calls visit(path of a log of RocksDB), the oldest first, until it returns a failure. Returns
// that, or why the directory cannot be listed.
[[nodiscard]] std::string for_each_log(const std::string& path,
                                       const std::function<std::string(const std::string&)>& visit);

// The newest segment of the write-ahead log; in an older format, RocksDB's newest log.
[[nodiscard]] std::string newest_log(const std::string& path);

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

// The reason for which a log that ends so cannot be used; empty if it can.
[[nodiscard]] std::string failure_of(const LogEnd& end);

// Copies the logs of both kinds to another directory. Returns why that failed.
[[nodiscard]] std::string copy_logs(const std::string& path, const std::string& to);

// Notes that a process has opened the store. From now on it must have all that is in its list of
// files, and the write-ahead log must not end before the record `log_end`.
void note_opened(const std::string& path, uint64_t log_end);
// What that was told last; 0 if the store is new, a snapshot, or of an older format.
[[nodiscard]] uint64_t opened_log_end(const std::string& path);

}  // namespace dyno
