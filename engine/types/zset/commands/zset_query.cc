// SPDX-License-Identifier: Apache-2.0
#include "engine/types/zset/commands/zset_query.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>

#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// Reads a score as a bound, as strtod does: an empty text is 0, and a number out of range is
// infinite.
bool read_bound(std::string_view text, double* value) {
  if (std::optional<double> plain = parse_double(text)) {
    *value = *plain;
    return true;
  }
  std::string terminated(text);
  char* end = nullptr;
  *value = std::strtod(terminated.c_str(), &end);
  return *end == '\0' && !std::isnan(*value);
}

// Reads one end of a range by score. A range consists of what is below the upper bound but not
// below the lower one, so `keeps_equal` has opposite meanings for the two.
bool read_score_bound(std::string_view text, bool is_upper, ScoreBound* bound) {
  bool exclusive = !text.empty() && text.front() == '(';
  if (exclusive) text.remove_prefix(1);
  bound->keeps_equal = exclusive != is_upper;
  return read_bound(text, &bound->score);
}

bool read_lex_bound(std::string_view text, bool is_upper, LexBound* bound) {
  if (text.empty()) return false;
  char kind = text.front();
  text.remove_prefix(1);
  bound->end = LexBound::End::kText;
  bound->text = text;
  switch (kind) {
    case '-':
    case '+':
      bound->end = kind == '-' ? LexBound::End::kLeast : LexBound::End::kGreatest;
      return text.empty();
    case '(':
    case '[':
      bound->keeps_equal = (kind == '(') != is_upper;
      return true;
    default:
      return false;
  }
}

// Applies LIMIT: an offset beyond the end or below zero leaves nothing; a negative count means no
// limit.
RankRange apply_limit(RankRange ranks, int64_t offset, int64_t count, bool reverse) {
  if (offset < 0 || static_cast<uint64_t>(offset) >= ranks.count) return {};
  uint64_t left = ranks.count - static_cast<uint64_t>(offset);
  uint64_t kept = count < 0 ? left : std::min(left, static_cast<uint64_t>(count));
  uint64_t first = reverse ? ranks.first + left - kept : ranks.first + ranks.count - left;
  return {first, kept};
}

}  // namespace

std::string_view ZSetQuery::read(Args args, bool stores) {
  if (const std::string_view error = read_options(args.subspan(2), stores); !error.empty()) {
    return error;
  }
  if (limit != -1 && by == By::kRank) {
    return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
  }
  if (with_scores && by == By::kLex) {
    return "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
  }
  return reverse && by != By::kRank ? read_ends(args[1], args[0]) : read_ends(args[0], args[1]);
}

std::string_view ZSetQuery::read_options(Args options, bool stores) {
  bool has_by = is_fixed;
  bool has_reverse = is_fixed;
  for (size_t i = 0; i < options.size(); ++i) {
    std::string_view word = options[i];
    if (!stores && is_word(word, "WITHSCORES")) {
      with_scores = true;
    } else if (!stores && is_word(word, "XX")) {
      tells_missing = true;
    } else if (is_word(word, "LIMIT") && i + 2 < options.size()) {
      std::optional<int64_t> skipped = parse_int64(options[i + 1]);
      std::optional<int64_t> count = skipped ? parse_int64(options[i + 2]) : std::nullopt;
      if (!count) return errors::kNotInteger;
      offset = *skipped;
      limit = *count;
      i += 2;
    } else if (!has_reverse && is_word(word, "REV")) {
      reverse = has_reverse = true;
    } else if (!has_by && is_word(word, "BYLEX")) {
      by = By::kLex;
      has_by = true;
    } else if (!has_by && is_word(word, "BYSCORE")) {
      by = By::kScore;
      has_by = true;
    } else {
      return errors::kSyntax;
    }
  }
  return {};
}

std::string_view ZSetQuery::read_ends(std::string_view low, std::string_view high) {
  if (by == By::kRank) {
    std::optional<int64_t> first = parse_int64(low);
    std::optional<int64_t> last = first ? parse_int64(high) : std::nullopt;
    if (!last) return errors::kNotInteger;
    start = *first;
    stop = *last;
  } else if (by == By::kScore) {
    if (!read_score_bound(low, false, &low_score) || !read_score_bound(high, true, &high_score)) {
      return errors::kMinMaxNotFloat;
    }
  } else if (!read_lex_bound(low, false, &low_text) || !read_lex_bound(high, true, &high_text)) {
    return errors::kMinMaxNotText;
  }
  return {};
}

RankRange ZSetQuery::find_in(const ZSetView& set) const {
  const uint64_t size = set.size();
  if (by == By::kRank) {
    const RankRange ranks = RankRange::between(start, stop, size);
    return {reverse ? size - ranks.first - ranks.count : ranks.first, ranks.count};
  }
  uint64_t below = 0;
  uint64_t end = 0;
  if (by == By::kScore) {
    below = set.count_below(low_score);
    // Everything is below an inclusive infinity, so there is no need to search.
    bool open_end = high_score.keeps_equal && high_score.score == HUGE_VAL;
    end = open_end ? size : set.count_below(high_score);
  } else {
    below = set.count_below(low_text);
    end = set.count_below(high_text);
  }
  return end > below ? apply_limit({below, end - below}, offset, limit, reverse) : RankRange{};
}

}  // namespace dyno
