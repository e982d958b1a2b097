// SPDX-License-Identifier: Apache-2.0
//
// A *chain* is a folder in backup.path: an append-only directory of Redis, with an RDB file of one
// instant and the commands since, and an index of the points that can be restored. An *incremental
// backup* is a chain that builds on an earlier one, in place of an RDB file. These formats are
// stored, and never change.
//
//   index := (kind " " unix_ms " " size " " checksum " " detail " " crc "\n")*       in decimal
//
//   kind     unix_ms                size, checksum               detail
//   base     its instant            the RDB file's size, 0       keys
//   sequel   its first instant      the file `sequel`            the unix_ms of its line's base
//   second   all before it is in    so much of the commands      0
//   end      its last instant       all of the commands          0
//   flush    of the flush           the commands before it       the database; -1: all
//   users    since when             the file users.DETAIL.acl    a number
//   indexes  likewise               indexes.DETAIL.resp          a number
//
// The first line is `base`, or `sequel` in an incremental backup. Checksums are CRC-64, and `crc`
// is that of the line before it. The index is written once the RDB file has been read back, and a
// line once the disk has what it names. For a writer that crashes, the file `tail` begins with an
// `end`, which is overwritten.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/feed/slot_digests.h"

namespace dyno {

struct ChainMark {
  enum class Kind : uint8_t { kBase, kSecond, kFlush, kUsers, kIndexes, kIncremental, kEnd };

  [[nodiscard]] std::string line() const;
  // For kUsers, kIndexes and kIncremental.
  [[nodiscard]] std::string file() const;
  // Its size is that of the commands, and not that of a file of its own.
  [[nodiscard]] bool is_of_commands() const {
    return kind == Kind::kSecond || kind == Kind::kFlush || kind == Kind::kEnd;
  }
  // Without the line feed. Nothing if it is damaged.
  [[nodiscard]] static std::optional<ChainMark> of(std::string_view line);

  Kind kind = Kind::kSecond;
  int64_t unix_ms = 0;
  uint64_t size = 0;
  uint64_t checksum = 0;
  int64_t detail = 0;
};

// The file `sequel`: a request of RESP with these members as its words. The parent's keys in
// the kept slots, as they are at `from`, come before the incremental backup's commands.
struct IncrementalBackup {
  [[nodiscard]] std::string bytes() const;
  [[nodiscard]] static std::optional<IncrementalBackup> of(std::string_view bytes);

  std::string parent;  // Its folder's name.
  ChainMark from = {};
  SlotDigests::Slots kept = {};  // Written as 0 and 1, the last slot first.
  HashRule rule{0};              // Seed, hash, tag marks, and each group.
};

// The file `digests`, which is overwritten as the chain grows: where an incremental backup may
// begin. No restore needs it.
//
//   digests := line SlotDigests crc:u64            an `end`, whose detail tells the hash rule
struct ChainTip {
  static constexpr char kFile[] = "digests";

  [[nodiscard]] static int64_t detail_of(const HashRule& rule);
  [[nodiscard]] std::string bytes() const;
  // Nothing if it is missing or damaged.
  [[nodiscard]] static std::optional<ChainTip> read(const std::filesystem::path& folder);

  ChainMark mark;
  SlotDigests digests;
};

struct Chain {
  // Enough for the first second.
  static constexpr uint64_t kFirstLinesBytes = 4096;
  static constexpr char kBaseFile[] = "appendonly.aof.1.base.rdb";
  static constexpr char kCommandsFile[] = "appendonly.aof.1.incr.aof";
  static constexpr char kManifestFile[] = "appendonly.aof.manifest";
  static constexpr char kIndexFile[] = "index";
  static constexpr char kTailFile[] = "tail";
  static constexpr char kIncrementalFile[] = "sequel";

  // Of the chains that were begun in that second.
  [[nodiscard]] static std::string name_prefix(int64_t second);
  [[nodiscard]] static std::string new_name(int64_t unix_ms);
  [[nodiscard]] static bool is_name(std::string_view name);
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
  // Its last instant. Null if that is the end of a second, or not known.
  [[nodiscard]] const ChainMark* end() const;
  // The instant of the RDB file that it builds on.
  [[nodiscard]] int64_t full_ms() const { return incremental ? base.detail : base.unix_ms; }
  // The first lines of the chains that it builds on, the one with the RDB file first. Nothing, with
  // `error` set, if one is missing or too short.
  [[nodiscard]] std::optional<std::vector<Chain>> ancestors(std::string* error) const;

  std::filesystem::path folder;
  ChainMark base = {};
  std::vector<ChainMark> marks = {};  // The others, up to any damage.
  std::optional<IncrementalBackup> incremental = {};
  std::string damage = {};
  std::optional<int64_t> tail_ms = {};  // It has ended then or a moment later, whatever the damage.
};

// The first bytes of the file must be those that the mark names. Returns the error. `bytes` may be
// null.
[[nodiscard]] std::string check_marked(const std::filesystem::path& path, const ChainMark& mark,
                                       std::string* bytes);

// Reads the RDB file of a chain to its end. `visit` returns an error, as does this.
struct RdbRecord;
[[nodiscard]] std::string read_chain_base(
    const std::filesystem::path& folder, uint64_t size,
    const std::function<std::string(const RdbRecord&, uint64_t offset)>& visit);

// As 2026-03-31T14:05:00Z.
[[nodiscard]] std::string utc_text(int64_t unix_s);

}  // namespace dyno
