// SPDX-License-Identifier: Apache-2.0
//
// The format of a write-ahead log's files. Its records are numbered without gaps, so a segment ends
// where the name of the next one says, whatever else its file has.
//
//   segment := record* zeros
//   record  := magic:u8 = 0xd7  size:u64  synced:u64  checksum:u32  head_checksum:u32  payload
//
//   size            bytes of the payload
//   synced          all records with lower numbers were on the disk when this was written
//   checksum        low half of the XXH3 of the payload
//   head_checksum   the same of the fields before it, seeded with the place. So a log that is
//                   stored as a value has nothing that passes for a record.
//
// Numbers are little-endian.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace dyno {

inline constexpr size_t kSectorBytes = 512;

struct SegmentPlace {
  uint64_t segment = 0;  // The number of its first record.
  uint64_t offset = 0;
};

struct RecordHead {
  static constexpr char kMagic = '\xd7';
  static constexpr size_t kBytes = 25;

  [[nodiscard]] static RecordHead of(std::span<const std::string_view> payload, uint64_t synced);
  // Nothing unless `bytes` begin with an intact head that was written at that place.
  [[nodiscard]] static std::optional<RecordHead> read(std::string_view bytes, SegmentPlace place);
  [[nodiscard]] std::array<char, kBytes> bytes_at(SegmentPlace place) const;
  [[nodiscard]] bool matches(std::string_view payload) const;

  uint64_t size = 0;
  uint64_t synced = 0;
  uint32_t checksum = 0;
};

}  // namespace dyno
