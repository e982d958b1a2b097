// SPDX-License-Identifier: Apache-2.0
//
// When the keys of each database were last flushed, by token. A node flushes the tokens that it
// speaks for (Replica::ranges()): the nodes of a rack run their parts of FLUSHALL at different
// times, and a key that is written in between belongs after the part of its own node. Stamps only
// rise, so maps merge in any order. There are no more pieces than the ring has tokens.
//
//   key of a flush's delta (delta.h) := (first:u32 last:u32)*      ascending; none: all tokens
//   a database on disk               := stamp:u64 (first:u32 stamp:u64)*
//   the further ones on disk         := (number:u16 size:u32 database)*    at first that of all
//
// A flush of everything names each of the first databases, and all further ones at once. These are
// also stored and compared as one *group*, so that their number costs nothing.
//
// On disk, each stamp holds from its token, at first 0, up to the next. Numbers are little-endian.
// Not thread-safe.
#pragma once

#include <array>
#include <map>
#include <numeric>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/token_range.h"

namespace dyno {

// The groups: each of the first databases, then kFurtherDatabases.
inline constexpr auto kFlushGroups = [] {
  std::array<int, kFirstDatabaseCount + 1> groups{};
  std::iota(groups.begin(), groups.end(), 0);
  groups.back() = kFurtherDatabases;
  return groups;
}();

// Removes what is older than the stamp from the keys with these tokens.
struct Flush {
  static constexpr int kAllDatabases = -1;
  // What a ring that uses no others flushes instead: not every node may know further ones.
  static constexpr int kFirstDatabases = -2;

  // `other_db` may be kFurtherDatabases.
  [[nodiscard]] bool concerns(int other_db) const {
    if (db == kAllDatabases || db == other_db) return true;
    return db == (other_db < kFirstDatabaseCount ? kFirstDatabases : kFurtherDatabases);
  }
  // -1 if it concerns several.
  [[nodiscard]] int only_database() const { return db >= 0 && db < kDatabaseCount ? db : -1; }
  [[nodiscard]] bool contains(Token token) const { return covers({token, token}); }
  // Whether one of the ranges holds all these tokens.
  [[nodiscard]] bool covers(TokenRange tokens) const;
  [[nodiscard]] bool overlaps(TokenRange tokens) const;

  int db = kAllDatabases;  // Or kFirstDatabases, kFurtherDatabases, or the number of one.
  Stamp stamp = 0;
  std::vector<TokenRange> ranges = {kAllTokens};  // Ascending, and apart.
};

// Adds one delta for each of its databases.
void write_flush(const Flush& flush, FrameWriter* frame);
// REQUIRES: read_frame() has accepted the delta as a flush.
[[nodiscard]] Flush flush_of(const Delta& delta);
// The one flush of several databases that write_flush() has made these deltas of, if any.
[[nodiscard]] std::optional<Flush> joint_flush_of(std::span<const Delta> deltas);
// The ranges that the key of a flush's delta names; nothing if it is malformed.
[[nodiscard]] std::optional<std::vector<TokenRange>> read_flush_key(std::string_view key);

class FlushMap {
 public:
  struct Piece {
    TokenRange range;
    Stamp stamp = 0;

    friend bool operator==(const Piece&, const Piece&) = default;
  };

  // 0: never. Hashes the name only if the database's tokens have different stamps.
  [[nodiscard]] Stamp of_key(int db, std::string_view name, const HashRule& rule) const {
    const std::vector<Step>& steps = steps_of(db);
    if (steps.size() <= 1) return steps.empty() ? 0 : steps.front().stamp;
    return step_at(steps, token_of(name, rule))->stamp;
  }
  // The parts of the range that have been flushed, ascending. Equal maps give equal pieces.
  [[nodiscard]] std::vector<Piece> pieces(int db, TokenRange range) const;
  // The earliest stamp of any token in the ranges.
  [[nodiscard]] Stamp least(int db, std::span<const TokenRange> ranges) const;
  // Whether the flush would change nothing.
  [[nodiscard]] bool has(const Flush& flush) const;
  // The group, and those of its databases that were flushed later than all of it, in the range.
  // Nothing where it was never flushed. Equal maps give equal numbers.
  [[nodiscard]] std::vector<int> flushed_in(int group, TokenRange range = kAllTokens) const;
  // The same of all groups.
  [[nodiscard]] std::vector<int> flushed() const;
  [[nodiscard]] bool was_flushed(int group) const { return !flushed_in(group).empty(); }

  void raise(const Flush& flush);
  void raise(const FlushMap& other);
  // Forgets the flushes of all other tokens, in one database or in all. Returns whether there were
  // any.
  bool keep_only(std::span<const TokenRange> ranges, int only_db = Flush::kAllDatabases);

  // A group as it is on disk. read() replaces it; false if the bytes are malformed.
  [[nodiscard]] std::string bytes(int group) const;
  [[nodiscard]] bool read(int group, std::string_view bytes);

 private:
  // Holds up to the next one, whose stamp differs.
  struct Step {
    Token first = 0;
    Stamp stamp = 0;

    friend bool operator==(const Step&, const Step&) = default;
  };
  using Steps = std::vector<Step>;  // None, or the first begins at token 0.

  [[nodiscard]] static Steps::const_iterator step_at(const Steps& steps, Token token);
  [[nodiscard]] static Steps later_of(const Steps& a, const Steps& b);
  [[nodiscard]] static std::string bytes_of(const Steps& steps);
  [[nodiscard]] static bool read_steps(std::string_view bytes, Steps* steps);
  [[nodiscard]] const Steps& steps_of(int db) const {
    if (db < kFirstDatabaseCount) [[likely]]
      return first_[static_cast<size_t>(db)];
    const auto own = further_.find(db);
    return own == further_.end() ? all_further_ : own->second;
  }
  void raise(int db, const Steps& steps);

  std::array<Steps, kFirstDatabaseCount> first_;
  Steps all_further_;
  std::map<int, Steps> further_;  // Nowhere earlier than all_further_, and somewhere later.
};

}  // namespace dyno
