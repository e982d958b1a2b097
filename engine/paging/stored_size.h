// SPDX-License-Identifier: Apache-2.0
//
// How large a collection of a durable node may be: see engine/commands/collection_limit.h.
#pragma once

#include <cstdint>
#include <string_view>

namespace dyno {

inline constexpr uint64_t kStoredBytesMax = uint64_t{2} << 30;
// What the record of a key has for each element besides its bytes: a timestamp, and a position.
inline constexpr uint64_t kStoredElementBytes = 32;
inline constexpr std::string_view kTooLargeToStore =
    "OOM with storage.mode = durable, a collection cannot grow beyond 2 GiB: split it into "
    "several keys";

}  // namespace dyno
