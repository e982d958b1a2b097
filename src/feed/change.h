// SPDX-License-Identifier: Apache-2.0
//
// What a feed consists of (docs/internals/feeds.md). A change concerns one key, or is a flush. A
// batch has the changes of one command, script or transaction at one node. Nodes exchange these
// bytes; numbers are little-endian.
//
//   batch  := flags:u8 time:i64 id? size:u64 notes_size:u32 change* note*     see slot_digests.h
//   id     := process:u64 number:u64                                          if kIsPart
//   change := kind:u8 of_module:u8 db:i16 key_size:u32 body_size:u64 key body
//   value  := deadline:i64 version:u16 object              the object of engine/types/rdb_load.h
//                                                          the top two bits of `version`: blessing
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/log_messages.h"

namespace dyno {

struct FeedChange {
  enum class Kind : uint8_t {
    kCommands = 1,  // `body` has ordinary commands on the key.
    kValue = 2,     // The key is replaced by `body`.
    kGone = 3,
    kFlush = 4,  // Of `db`, or with -1 of all.
    kBreak = 5,  // Something has happened that no change can tell: `body` says what.
  };

  void append_to(std::string* changes) const;
  // Removes the first change. Nothing at the end, or if it is malformed.
  [[nodiscard]] static std::optional<FeedChange> take(std::string_view* changes);

  Kind kind = Kind::kGone;
  bool is_of_module = false;  // Redis needs a module for the key, or a recent version.
  int db = 0;                 // As clients number it.
  std::string_view key = {};
  std::string_view body = {};
};

struct FeedValue {
  static constexpr size_t kHeadBytes = 10;
  // Whether the key is exempt from eviction. kUnsaid: its node has never had such a key.
  enum class Blessing : uint8_t { kUnsaid, kNo, kYes };

  [[nodiscard]] static Blessing blessing_if(bool is_blessed) {
    return is_blessed ? Blessing::kYes : Blessing::kUnsaid;
  }
  [[nodiscard]] bool is_blessed() const { return blessing == Blessing::kYes; }
  [[nodiscard]] std::string bytes() const;
  // REQUIRES: the body of a kValue.
  [[nodiscard]] static FeedValue of(std::string_view body);

  int64_t deadline_ms = -1;
  uint16_t version = 0;
  std::string_view object;
  Blessing blessing = Blessing::kUnsaid;
};

struct FeedBatch {
  // The first byte.
  static constexpr char kIsPart = 1;
  static constexpr char kIsAborted = 2;

  void append_to(std::string* batches) const;
  // As FeedChange::take().
  [[nodiscard]] static std::optional<FeedBatch> take(std::string_view* batches);

  int64_t time_us = 0;                        // On its node's monotonic clock.
  std::optional<TransactionId> part_of = {};  // Other nodes may have further parts.
  std::string_view changes = {};
  std::string_view notes = {};  // The digests that the changes leave.
  bool is_aborted = false;
};

}  // namespace dyno
