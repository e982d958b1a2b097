// SPDX-License-Identifier: Apache-2.0
//
// Measures how long a disk takes to sync a small write. With storage.fsync = always, that bounds
// the rate of a client that waits for each reply.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace dyno {

// Disks with a protected cache take under a millisecond, and rotating ones about ten.
inline constexpr int64_t kSlowDiskSyncUs = 5000;

// The least of a few, with a file that it removes again. Nothing if the disk fails.
[[nodiscard]] std::optional<int64_t> measure_sync_us(const std::string& folder);

}  // namespace dyno
