// SPDX-License-Identifier: Apache-2.0
//
// A value as RESTORE reads it: the object format of Redis' RDB files, versions 1 to 17, and of
// Valkey's versions 80 and 81: every encoding of Dyno's types that one of them has written.
//
//   object   := type:u8 body
//   string   := length byte[length] | c0 i8 | c1 i16 | c2 i32 | c3 packed:length size:length lzf
//   length   := 00xxxxxx | 01xxxxxx u8 | 80 u32 | 81 u64              big endian
//   body     := string                                type 0
//             | length string*                        types 1 list, 2 set, 4 hash (in pairs)
//             | length (string double-text)*          type 3; double-text := size:u8 text, or
//                                                     253 NaN, 254 inf, 255 -inf
//             | length (string f64)*                  type 5
//             | blob                                  types 9 to 13, 16, 17, 20; blob := string
//             | length (blob)*                        type 14
//             | length (container:length blob)*       type 18; container := 1 plain, 2 packed
//             | length (string string deadline:i64)*  type 22 as Valkey has it; -1 for none
//             | minimum:u64 length (ttl:length string string)*
//                                                     type 24; ttl - 1 ms after minimum
//             | minimum:u64 blob                      type 25; field value deadline-or-0 ...
//             | fields blob                           type 29, a compact hash; an ID and the values
//             | fields string*                        type 31; a value for each field
//             | minimum:u64 blob                      type 34, a set; member deadline-or-0 ...
//             | minimum:u64 length (ttl:length string)*      type 35, a set
//             | see stream/rdb_stream.h               types 15, 19, 21, 26, 27
//             | see rdb_module.h                      type 7
//   fields   := 0:length blob | 1:length length string*
//
// Anything else is refused. Nothing is read past the payload, every length is checked against what
// is left before it is used, members are distinct, scores are numbers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/value.h"

namespace dyno {

struct DataType;

// Views point into the payload or into `texts`.
struct RdbValue {
  Type type = Type::kString;
  // A string; elements; members; fields, each followed by its value. Empty for a packed list.
  std::vector<std::string_view> elements;
  std::vector<double> scores;         // Of a sorted set.
  std::vector<int64_t> deadlines_ms;  // If fields or members have some; -1 for none.
  std::deque<std::string> texts;
  // For a list that came as blobs, its object, a view into the payload: all its elements at once
  // might take thousands of times the payload's memory.
  std::string_view packed_list;
  OwnedEntry entry;  // In place of all these, for a type that has parts (rdb_ops.h).
};

// The first of Valkey's own versions. Those below are of Redis.
inline constexpr uint16_t kRdbVersionValkey = 80;

inline constexpr uint8_t kRdbString = 0;
inline constexpr uint8_t kRdbList = 1;
inline constexpr uint8_t kRdbSet = 2;
inline constexpr uint8_t kRdbZSetText = 3;
inline constexpr uint8_t kRdbHash = 4;
inline constexpr uint8_t kRdbZSet = 5;
inline constexpr uint8_t kRdbHashZipmap = 9;
inline constexpr uint8_t kRdbListZiplist = 10;
inline constexpr uint8_t kRdbSetIntset = 11;
inline constexpr uint8_t kRdbZSetZiplist = 12;
inline constexpr uint8_t kRdbHashZiplist = 13;
inline constexpr uint8_t kRdbQuicklist = 14;
inline constexpr uint8_t kRdbHashListpack = 16;
inline constexpr uint8_t kRdbZSetListpack = 17;
inline constexpr uint8_t kRdbQuicklist2 = 18;
inline constexpr uint8_t kRdbSetListpack = 20;
inline constexpr uint8_t kRdbHashTimedValkey = 22;
inline constexpr uint8_t kRdbHashTimed = 24;
inline constexpr uint8_t kRdbHashTimedListpack = 25;
inline constexpr uint8_t kRdbHashCompactListpack = 29;
inline constexpr uint8_t kRdbHashCompact = 31;
inline constexpr uint8_t kRdbSetTimedListpack = 34;
inline constexpr uint8_t kRdbSetTimed = 35;
// From here on, a byte in the place of a type begins something else than a key.
inline constexpr uint8_t kRdbFirstOpcode = 0xe0;

// Valkey numbers its later types by itself, so they are not those that Redis has at these numbers.
[[nodiscard]] constexpr bool is_later_type_of_valkey(uint8_t type) {
  return type > kRdbHashTimedValkey && type < kRdbFirstOpcode;
}

// The release candidates of Redis 7.4 wrote 24 and 25 as 22 and 23, without the minimum. Returns
// today's type for one of theirs, whose body then has to begin with kRdbAbsentMinimum.
[[nodiscard]] constexpr std::optional<uint8_t> type_of_candidate(uint8_t type, int version) {
  if (version != 12 || (type != 22 && type != 23)) return std::nullopt;
  return type == 22 ? kRdbHashTimed : kRdbHashTimedListpack;
}
inline constexpr std::string_view kRdbAbsentMinimum{"\1\0\0\0\0\0\0\0", 8};

// Nothing when the object is malformed or empty, or has a string of more than `string_bytes_max`.
[[nodiscard]] std::optional<RdbValue> load_rdb_value(std::string_view object,
                                                     uint64_t string_bytes_max);

// The type, among those that have parts, of an object that begins so; else null.
[[nodiscard]] const DataType* type_of_object(std::string_view object);

// Takes a string from the front of `bytes`. Nothing when it is malformed or too long.
[[nodiscard]] std::optional<std::string> take_rdb_string(std::string_view* bytes,
                                                         uint64_t bytes_max);

// The text of bytes that are one string: a part of them, or else of `decoded`.
[[nodiscard]] std::optional<std::string_view> view_rdb_string(std::string_view bytes,
                                                              uint64_t bytes_max,
                                                              std::string* decoded);

// Takes a length from the front of `bytes`.
[[nodiscard]] std::optional<uint64_t> take_rdb_length(std::string_view* bytes);

// Visits the elements of a list in their order, in runs of some thousands if it came packed.
using VisitRun = std::function<void(std::span<const std::string_view>)>;
void for_each_run(const RdbValue& list, const VisitRun& visit);

}  // namespace dyno
