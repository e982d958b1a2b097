// SPDX-License-Identifier: Apache-2.0
//
// The arguments by which commands name a range of a sorted set: by rank, score or text. Every range
// is converted to one of ranks, so the rest is the same for all three kinds.
//
// Functions that read arguments return the error to reply with; empty if there is none.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/execution/session.h"
#include "engine/types/shared/rank_range.h"
#include "engine/types/zset/zset.h"

namespace dyno {

struct ZSetQuery {
  enum class By : uint8_t { kRank, kScore, kLex };

  By by = By::kRank;
  bool reverse = false;
  bool is_fixed = true;  // Kind and direction are given by the command's name.
  bool with_scores = false;
  bool tells_missing = false;  // Valkey's XX.
  int64_t offset = 0;
  int64_t limit = -1;
  // The two ends, according to `by`.
  int64_t start = 0;
  int64_t stop = 0;
  ScoreBound low_score{};
  ScoreBound high_score{};
  LexBound low_text{};
  LexBound high_text{};

  // Reads both ends and the options that follow them. A command that `stores` has no WITHSCORES.
  // REQUIRES: at least two arguments.
  [[nodiscard]] std::string_view read(Args args, bool stores = false);
  // The ranks count from the lowest member, even if the query counts from the highest.
  [[nodiscard]] RankRange find_in(const ZSetView& set) const;

 private:
  [[nodiscard]] std::string_view read_options(Args options, bool stores);
  [[nodiscard]] std::string_view read_ends(std::string_view low, std::string_view high);
};

}  // namespace dyno
