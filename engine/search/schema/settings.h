// SPDX-License-Identifier: Apache-2.0
//
// The settings that a search runs with. The client's node reads them once, and all nodes of a ring
// use those.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/base/limits.h"
#include "protocol/words.h"

namespace dyno::search {

enum class Scoring : uint8_t {
  kBm25,
  kBm25ByTop,
  kBm25ByTanh,
  kLegacyBm25,
  kTfIdf,
  kTfIdfByLength,
  kDisMax,
  kOfDocument,
  kHamming,
};
inline constexpr std::string_view kScoringNames[] = {"BM25STD", "BM25STD.NORM", "BM25STD.TANH",
                                                     "BM25",    "TFIDF",        "TFIDF.DOCNORM",
                                                     "DISMAX",  "DOCSCORE",     "HAMMING"};

// Those scorers give less to words that lie far apart.
[[nodiscard]] inline bool minds_distance(Scoring scoring) {
  return scoring >= Scoring::kLegacyBm25 && scoring <= Scoring::kTfIdfByLength;
}

inline constexpr int64_t kTimeoutMsMax = 600'000;

// 0 asks for as long as is allowed.
[[nodiscard]] inline int64_t allowed_timeout(int64_t timeout_ms) {
  return timeout_ms == 0 || timeout_ms > kTimeoutMsMax ? kTimeoutMsMax : timeout_ms;
}

struct Settings {
  explicit Settings(const ModuleLimits& limits = ModuleLimits())
      : timeout_ms(limits.search_timeout_ms),
        dialect(limits.search_dialect),
        scoring(static_cast<Scoring>(static_cast<int64_t>(limits.search_scorer))),
        tanh_factor(limits.search_tanh_factor),
        prefix_letters_min(limits.search_prefix_letters),
        expansions_max(limits.search_expansions),
        search_rows_max(rows_of(limits.search_rows)),
        aggregate_rows_max(rows_of(limits.search_aggregate_rows)),
        cursor_idle_ms(limits.search_cursor_idle_ms),
        cursors_max(limits.search_cursors) {}

  [[nodiscard]] static int64_t rows_of(int64_t setting) {
    return setting < 0 ? INT64_MAX : setting;
  }
  void visit(auto& codec) {
    codec(timeout_ms, dialect, scoring, tanh_factor, prefix_letters_min, expansions_max,
          search_rows_max, aggregate_rows_max, cursor_idle_ms, cursors_max);
    codec.require(timeout_ms >= 0 && scoring <= Scoring::kHamming && tanh_factor > 0);
  }

  int64_t timeout_ms;
  int64_t dialect;
  Scoring scoring;
  int64_t tanh_factor;
  int64_t prefix_letters_min;
  int64_t expansions_max;
  int64_t search_rows_max;
  int64_t aggregate_rows_max;
  int64_t cursor_idle_ms;
  int64_t cursors_max;  // Of one index.
};

// The names of FT.CONFIG, each with that of CONFIG.
inline constexpr std::pair<std::string_view, std::string_view> kModuleOptions[] = {
    {"BM25STD_TANH_FACTOR", "search-bm25std-tanh-factor"},
    {"CURSOR_MAX_IDLE", "search-cursor-max-idle"},
    {"DEFAULT_DIALECT", "search-default-dialect"},
    {"DEFAULT_SCORER", "search-default-scorer"},
    {"INDEX_CURSOR_LIMIT", "search-index-cursor-limit"},
    {"MAXAGGREGATERESULTS", "search-max-aggregate-results"},
    {"MAXEXPANSIONS", "search-max-prefix-expansions"},
    {"MAXPREFIXEXPANSIONS", "search-max-prefix-expansions"},
    {"MAXSEARCHRESULTS", "search-max-search-results"},
    {"MINPREFIX", "search-min-prefix"},
    {"MINSTEMLEN", "search-min-stem-len"},
    {"MULTI_TEXT_SLOP", "search-multi-text-slop"},
    {"ON_OOM", "search-on-oom"},
    {"ON_TIMEOUT", "search-on-timeout"},
    {"TIMEOUT", "search-timeout"},
};

// Empty if FT.CONFIG has no such option.
[[nodiscard]] inline std::string_view setting_of_option(std::string_view option) {
  for (const auto& [name, setting] : kModuleOptions) {
    if (is_word(option, name)) return setting;
  }
  return {};
}

}  // namespace dyno::search
