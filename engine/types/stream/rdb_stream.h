// SPDX-License-Identifier: Apache-2.0
//
// A stream in Redis' RDB format (rdb_load.h). Each type adds to the one before: 15 is of Redis 5,
// 19 of 7.0, 21 of 7.2 and Valkey, 26 and 27 of Redis 8.
//
//   body     := length node* entries:length last:id [first:id max_deleted:id added:length]19
//               length group* [producers]26
//   node     := base:string listpack:string                    the base is a key
//   listpack := live deleted count name{count} 0 entry*        all are items of the listpack
//   entry    := flags ms seq (value{count} | count (name value){count}) items
//               flags: 1 deleted, 2 has the node's names; ms and seq count from the base
//   group    := name:string last:id [read:length]19 length (key time:u64 deliveries:length)*
//               length consumer* [length key*]27               the last are pending for nobody
//   consumer := name:string seen:u64 [active:u64]21 length key*
//   id       := length length
//   key      := ms:u64 seq:u64                                 big-endian
//   producers := seconds:length messages:length length (name:string length (name:string id)*)*
//               added:length duplicates:length
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/types/stream/stream_data.h"

namespace dyno {

inline constexpr uint8_t kRdbStream = 15;
inline constexpr uint8_t kRdbStreamCounted = 19;
inline constexpr uint8_t kRdbStreamActive = 21;
inline constexpr uint8_t kRdbStreamProducers = 26;
inline constexpr uint8_t kRdbStreamReleased = 27;
// The first version of the format with kRdbStreamCounted.
inline constexpr uint16_t kRdbVersionStream = 10;
inline constexpr uint16_t kRdbVersionStreamReleased = 14;

[[nodiscard]] inline bool is_rdb_stream(uint8_t type) {
  return type == kRdbStream || type == kRdbStreamCounted || type == kRdbStreamActive ||
         type == kRdbStreamProducers || type == kRdbStreamReleased;
}

// Takes a body from the front of `bytes`. Null if it is malformed, contradicts itself, or has a
// string of more than `string_bytes_max`. Safe on any bytes.
[[nodiscard]] std::unique_ptr<StreamData> take_rdb_stream(uint8_t type, std::string_view* bytes,
                                                          uint64_t string_bytes_max);

// Appends the type and the body. REQUIRES: the stream is not paged, and has no later parts unless
// the type is kRdbStreamReleased.
void save_rdb_stream(const StreamData& data, uint8_t type, std::string* out);

}  // namespace dyno
