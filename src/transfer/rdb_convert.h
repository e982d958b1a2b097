// SPDX-License-Identifier: Apache-2.0
//
// Changes the form of a value that is written as an object of engine/types/rdb_load.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

// A hash in which fields have deadlines.
[[nodiscard]] bool is_timed_hash_type(uint8_t type);

// Such a hash as `type`: kRdbHashTimed, kRdbHashTimedValkey, or kRdbHash, which has no deadlines.
// Each deadline passes through `change`. Nothing if the object is malformed.
[[nodiscard]] std::optional<std::string> convert_timed_hash(std::string_view object, uint8_t type,
                                                            int64_t (*change)(int64_t));

// A stream as Redis 5 and 6 read it. Nothing if the object is malformed.
[[nodiscard]] std::optional<std::string> convert_stream_for_redis6(std::string_view object);
// The same for Redis 7 and Valkey.
[[nodiscard]] std::optional<std::string> convert_stream_for_redis7(std::string_view object);

// The payload with which FUNCTION RESTORE loads one library.
[[nodiscard]] std::string library_payload(std::string_view code);

}  // namespace dyno
