// SPDX-License-Identifier: Apache-2.0
//
// A query as a tree, and its parser. docs/concepts/search.md has the language.
#pragma once

#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/query/proximity.h"
#include "engine/search/schema/definition.h"
#include "engine/search/schema/geoshape.h"
#include "engine/search/schema/lexicon.h"
#include "engine/types/zset/commands/geohash.h"

namespace dyno::search {

// What a tag or a word is compared with.
struct TermPattern {
  enum class Form : uint8_t { kExact, kPrefix, kSuffix, kInfix, kGlob, kFuzzy };

  std::string text;
  Form form = Form::kExact;
  size_t edits = 0;
};

struct Interval {
  double least = -HUGE_VAL;  // Both are included.
  double most = HUGE_VAL;
};

// KNN, or VECTOR_RANGE.
struct VectorClause {
  FieldId field = 0;
  VectorBytes vector;
  size_t count = 0;
  size_t breadth = 0;
  bool is_exact = false;
  double radius = 0;
  double epsilon = 0;
  std::string yield;  // The name of the distance in replies; empty: none.
};

struct Clause {
  enum class Kind : uint8_t {
    kAll,
    kStopword,  // Left out of a list; by itself it matches nothing.
    kAnd,
    kOr,
    kNot,
    kOptional,
    kWord,
    kPhrase,
    kTags,
    kRange,
    kCircle,
    kMissing,
    kNear,
    kKeys,
    kGeoshape,
  };

  Kind kind = Kind::kAll;
  std::vector<Clause> children = {};
  std::vector<FieldId> fields = {};  // One, except for words and phrases.
  std::vector<TermPattern> patterns = {};
  std::string stem = {};   // Of a word; empty: it is taken verbatim.
  std::string sound = {};  // Of a word, likewise.
  std::vector<std::string> synonyms = {};
  Interval interval = {};
  Geoshape shape = {};
  Relation relation = Relation::kWithin;
  geohash::Shape circle = {};
  size_t near = 0;  // In Query::ranges.
  double weight = 1;
  bool has_weight = false;  // It, or a clause around it, has the attribute. Only such tags score.
  bool is_group = false;    // It has parentheses, a field or attributes of its own.
  bool has_phonetic_choice = false;
  std::optional<int64_t> slop = {};
  std::optional<bool> is_in_order = {};
};

struct Query {
  static constexpr size_t kBytesMax = 1 << 20;
  static constexpr size_t kDepthMax = 128;
  static constexpr size_t kClausesMax = 10'000;
  static constexpr size_t kVectorRangesMax = 16;
  static constexpr size_t kShapesMax = 16;
  static constexpr size_t kRowsMax = 1'000'000;

  Clause root;
  std::optional<VectorClause> nearest;
  std::vector<VectorClause> ranges;
  Proximity proximity;  // For the clauses without their own.
  size_t expansions_max = 100'000;
  WordSet synonym_groups;  // Those that its words are in.
  bool has_words = false;
  bool has_weighted_tags = false;
};

struct QueryOptions {
  int dialect = 1;
  bool finds_stems = true;
  bool finds_sounds = true;
  const Synonyms* synonyms = nullptr;
  bool keeps_stopwords = false;
  size_t prefix_letters_min = 1;
  int64_t timeout_ms = 10'000;  // For checking shapes.
  Language language = {};
  std::vector<FieldId> text_fields;  // Words are looked for in no others. They ascend.
  std::map<std::string_view, std::string_view> parameters;
};

// Returns the error, with its offset; empty if there is none.
[[nodiscard]] std::string parse_query(std::string_view text, const Definition& definition,
                                      const QueryOptions& options, Query* query);
// With the defaults of the field. Sets `error` if the blob is no vector for that.
[[nodiscard]] VectorClause vector_clause_for(const Definition& definition, FieldId field,
                                             std::string_view blob, std::string* error);
// As FT.EXPLAIN names it.
[[nodiscard]] std::string_view clause_name(Clause::Kind kind);
// For FT.EXPLAIN: a line for each clause.
[[nodiscard]] std::string explain(const Query& query, const Definition& definition);

// A number, after a parenthesis if it is not included.
[[nodiscard]] std::optional<double> parse_bound(std::string_view text, bool is_least);
// Longitude, latitude, radius and unit.
[[nodiscard]] std::optional<geohash::Shape> parse_circle(std::span<const std::string_view> words);

}  // namespace dyno::search
