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
// A set in which members may have deadlines.
[[nodiscard]] bool is_timed_set_type(uint8_t type);

// Such a hash as `type`: kRdbHashTimed, kRdbHashTimedValkey, or kRdbHash, which has no deadlines.
// Or such a set as kRdbSetTimed or kRdbSet. Each deadline passes through `change`. Nothing if the
// object is malformed, or has no deadlines.
[[nodiscard]] std::optional<std::string> convert_timed(std::string_view object, uint8_t type,
                                                       int64_t (*change)(int64_t));

// The same with held deadlines, for an object of any type.
[[nodiscard]] std::optional<std::string> with_held_deadlines(std::string_view object);

// A stream as Redis 5 and 6 read it. Nothing if the object is malformed.
[[nodiscard]] std::optional<std::string> convert_stream_for_redis6(std::string_view object);
// The same for Redis 7 and Valkey.
[[nodiscard]] std::optional<std::string> convert_stream_for_redis7(std::string_view object);

// The payload with which FUNCTION RESTORE loads one library.
[[nodiscard]] std::string library_payload(std::string_view code);

}  // namespace dyno
