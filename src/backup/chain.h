// SPDX-License-Identifier: Apache-2.0
//
// A *chain* is a folder in backup.path: an append-only directory of Redis, with an RDB file of one
// instant and the commands since, and an index of the points that can be restored. These formats
// are stored, and never change.
//
//   index := (kind " " unix_ms " " size " " checksum " " detail " " crc "\n")*       in decimal
//
//   kind     unix_ms                size, checksum               detail
//   base     its instant            the RDB file's size, 0       keys
//   second   all before it is in    so much of the commands      0
//   flush    of the flush           the commands before it       the database; -1: all
//   users    since when             the file users.DETAIL.acl    a number
//   indexes  likewise               indexes.DETAIL.resp          a number
//
// Checksums are CRC-64, and `crc` is that of the line before it. The index is written once the RDB
// file has been read back, and a line once the disk has what it names.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

struct ChainMark {
  enum class Kind : uint8_t { kBase, kSecond, kFlush, kUsers, kIndexes };

  [[nodiscard]] std::string line() const;
  // For kUsers and kIndexes.
  [[nodiscard]] std::string file() const;
  // Without the line feed. Nothing if it is damaged.
  [[nodiscard]] static std::optional<ChainMark> of(std::string_view line);

  Kind kind = Kind::kSecond;
  int64_t unix_ms = 0;
  uint64_t size = 0;
  uint64_t checksum = 0;
  int64_t detail = 0;
};

struct Chain {
  static constexpr char kBaseFile[] = "appendonly.aof.1.base.rdb";
  static constexpr char kCommandsFile[] = "appendonly.aof.1.incr.aof";
  static constexpr char kManifestFile[] = "appendonly.aof.manifest";
  static constexpr char kIndexFile[] = "index";

  [[nodiscard]] static std::string new_name(int64_t unix_ms);
  // The folders with such names, oldest first. Nothing, with `error` set, if there is no listing.
  [[nodiscard]] static std::vector<std::filesystem::path> folders_in(
      const std::filesystem::path& directory, std::string* error);
  // Nothing if it has no index yet. Reads at most so many bytes of that.
  [[nodiscard]] static std::optional<Chain> read(const std::filesystem::path& folder,
                                                 uint64_t bytes_max = UINT64_MAX);

  // The seconds whose ends can be restored; there are none if the first is after the last.
  [[nodiscard]] int64_t first_second() const { return base.unix_ms / 1000; }
  [[nodiscard]] int64_t last_second() const;
  [[nodiscard]] bool has_seconds() const { return first_second() <= last_second(); }

  std::filesystem::path folder;
  ChainMark base = {};
  std::vector<ChainMark> marks = {};  // The others, up to any damage.
  std::string damage = {};
};

// Reads the RDB file of a chain to its end. `visit` returns an error, as does this.
struct RdbRecord;
[[nodiscard]] std::string read_chain_base(
    const std::filesystem::path& folder, uint64_t size,
    const std::function<std::string(const RdbRecord&, uint64_t offset)>& visit);

// As 2026-03-31T14:05:00Z.
[[nodiscard]] std::string utc_text(int64_t unix_s);

}  // namespace dyno
