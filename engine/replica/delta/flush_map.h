// SPDX-License-Identifier: Apache-2.0
//
// When the keys of each database were last flushed, by token. A node flushes the tokens that it
// speaks for (Replica::ranges()): the nodes of a rack run their parts of FLUSHALL at different
// times, and a key that is written in between belongs after the part of its own node. Stamps only
// rise, so maps merge in any order. There are no more pieces than the ring has tokens.
//
//   key of a flush's delta (delta.h) := (first:u32 last:u32)*      ascending; none: all tokens
//   a database on disk               := stamp:u64 (first:u32 stamp:u64)*
//
// On disk, each stamp holds from its token, at first 0, up to the next. Numbers are little-endian.
// Not thread-safe.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/token_range.h"

namespace dyno {

// Removes what is older than the stamp from the keys with these tokens.
struct Flush {
  [[nodiscard]] bool concerns(int other_db) const { return db < 0 || db == other_db; }
  [[nodiscard]] bool contains(Token token) const { return covers({token, token}); }
  // Whether one of the ranges holds all these tokens.
  [[nodiscard]] bool covers(TokenRange tokens) const;
  [[nodiscard]] bool overlaps(TokenRange tokens) const;

  int db = -1;  // -1: all.
  Stamp stamp = 0;
  std::vector<TokenRange> ranges = {kAllTokens};  // Ascending, and apart.
};

// Adds one delta for each of its databases.
void write_flush(const Flush& flush, FrameWriter* frame);
// REQUIRES: read_frame() has accepted the delta as a flush.
[[nodiscard]] Flush flush_of(const Delta& delta);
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
    const std::vector<Step>& steps = steps_[static_cast<size_t>(db)];
    if (steps.size() <= 1) return steps.empty() ? 0 : steps.front().stamp;
    return step_at(steps, token_of(name, rule))->stamp;
  }
  // The parts of the range that have been flushed, ascending. Equal maps give equal pieces.
  [[nodiscard]] std::vector<Piece> pieces(int db, TokenRange range) const;
  // The earliest stamp of any token in the ranges.
  [[nodiscard]] Stamp least(int db, std::span<const TokenRange> ranges) const;
  [[nodiscard]] bool was_flushed(int db) const { return !steps_[static_cast<size_t>(db)].empty(); }

  void raise(const Flush& flush);
  void raise(const FlushMap& other);
  // Forgets the flushes of all other tokens. Returns whether there were any.
  bool keep_only(std::span<const TokenRange> ranges);

  // A database as it is on disk. read() replaces it; false if the bytes are malformed.
  [[nodiscard]] std::string bytes(int db) const;
  [[nodiscard]] bool read(int db, std::string_view bytes);

 private:
  // Holds up to the next one, whose stamp differs.
  struct Step {
    Token first = 0;
    Stamp stamp = 0;
  };
  using Steps = std::vector<Step>;  // None, or the first begins at token 0.

  [[nodiscard]] static Steps::const_iterator step_at(const Steps& steps, Token token);
  [[nodiscard]] static Steps later_of(const Steps& a, const Steps& b);

  std::array<Steps, kDatabaseCount> steps_;
};

}  // namespace dyno
