// SPDX-License-Identifier: Apache-2.0
//
// The numbers of databases, as messages, deltas and the disk have them:
//
//   database := 0xxxxxxx | 1xxxxxxx u8        big-endian, so that the bytes sort as the numbers do
//
// A key has the same slot in all databases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

using DatabaseIndex = uint16_t;

inline constexpr int kDatabaseCount = 16384;
// Every node has room for these. The *further* ones take memory only once they are used.
inline constexpr int kFirstDatabaseCount = 16;

[[nodiscard]] constexpr size_t database_bytes(int db) {
  return db < 0x80 ? 1 : 2;
}

inline uint8_t* write_database(uint8_t* at, int db) {
  if (database_bytes(db) == 2) *at++ = static_cast<uint8_t>(0x80 | db >> 8);
  *at++ = static_cast<uint8_t>(db);
  return at;
}

inline void append_database(int db, std::string* out) {
  uint8_t bytes[2];
  out->append(bytes, write_database(bytes, db));
}

// Takes one from the front. Nothing if the bytes end, or are not its shortest form. The number may
// be beyond kDatabaseCount.
[[nodiscard]] inline std::optional<DatabaseIndex> take_database(std::string_view* bytes) {
  if (bytes->empty()) return std::nullopt;
  int db = static_cast<uint8_t>(bytes->front());
  if (db >= 0x80) [[unlikely]] {
    db = bytes->size() < 2 ? 0 : (db & 0x7f) << 8 | static_cast<uint8_t>((*bytes)[1]);
    if (db < 0x80) return std::nullopt;
  }
  bytes->remove_prefix(database_bytes(db));
  return static_cast<DatabaseIndex>(db);
}

}  // namespace dyno
