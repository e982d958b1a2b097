// SPDX-License-Identifier: Apache-2.0
//
// The segments of a write-ahead log as files of a folder, such as 00000000000000004711.wal. Reasons
// for failures have the form of RocksDB's (store_failure.h).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "engine/disk/log/log_folder.h"

namespace dyno {

inline constexpr std::string_view kSegmentExtension = ".wal";

[[nodiscard]] std::unique_ptr<LogFolder> segments_in(std::string path);

}  // namespace dyno
