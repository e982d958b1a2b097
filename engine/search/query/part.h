// SPDX-License-Identifier: Apache-2.0
//
// What one node contributes to a search, and the order that asks for it. A single node answers from
// one part. Both are encoded as in protocol/peer_codec.h, and are part of the peer protocol.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/query/profile.h"
#include "engine/search/schema/document.h"
#include "engine/search/schema/settings.h"
#include "protocol/token_range.h"

namespace dyno::search {

// What scores depend on besides their document.
struct Statistics {
  struct Count {
    std::string term;
    uint64_t documents = 0;

    void visit(auto& codec) { codec(term, documents); }
  };

  void add(const Statistics& other) {
    documents += other.documents;
    length += other.length;
    terms.insert(terms.end(), other.terms.begin(), other.terms.end());
  }

  uint64_t documents = 0;
  uint64_t length = 0;
  std::vector<Count> terms;  // One may occur several times.

  void visit(auto& codec) { codec(documents, length, terms); }
};

// By what a row is sorted. Rows that tie are in the order of their keys.
template <class Text>
struct BasicRank {
  bool is_missing = false;
  double number = 0;
  Text text = {};

  bool operator==(const BasicRank&) const = default;
  void visit(auto& codec) { codec(is_missing, number, text); }
};
using Rank = BasicRank<std::string>;

// Negative if `a` comes first; 0 if they tie. Missing values come last in both directions.
template <class Text>
[[nodiscard]] int compare_ranks(const BasicRank<Text>& a, const BasicRank<Text>& b,
                                bool is_descending) {
  if (a.is_missing != b.is_missing) return a.is_missing ? 1 : -1;
  const int order = a.number != b.number ? (a.number < b.number ? -1 : 1) : a.text.compare(b.text);
  return order == 0 ? 0 : (order < 0) != is_descending ? -1 : 1;
}

// A word of a row's document that the query has matched.
struct MatchedWord {
  FieldId field = 0;
  std::string word;
  uint32_t term = 0;  // The same for words that have matched the same term.
  double rarity = 0;
  Language language = {};  // Of the document.
};

// A word of the documents that one of FT.SPELLCHECK may stand for, or is.
struct NearWord {
  uint32_t asked = 0;  // The number of that word.
  std::string word;
  uint64_t documents = 0;
  bool is_in_fields = false;  // In those that the query names for it.

  void visit(auto& codec) { codec(asked, word, documents, is_in_fields); }
};

struct SynonymGroup {
  std::string name;
  std::vector<std::string> words;

  void visit(auto& codec) { codec(name, words); }
};

struct Row {
  [[nodiscard]] size_t bytes() const {
    size_t sum = sizeof(Row) + key.size() + rank.text.size() + (payload ? payload->size() : 0);
    for (const MatchedWord& match : matches) sum += sizeof(MatchedWord) + match.word.size();
    for (const Cell& cell : cells) sum += sizeof(Cell) + cell.name.size() + cell.text.size();
    for (const std::string& line : explanation) sum += sizeof(std::string) + line.size();
    return sum;
  }

  std::string key;
  double score = 0;
  double distance = 0;  // Of KNN.
  Rank rank = {};
  std::vector<Cell> cells = {};
  std::optional<std::string> payload = {};
  bool is_of_vector = false;                  // It answers the VSIM of FT.HYBRID.
  std::vector<MatchedWord> matches = {};      // Only at the node that has found it.
  std::vector<std::string> explanation = {};  // Of the score: a heading, and its terms.

  void visit(auto& codec) { codec(key, score, distance, rank, cells); }
};

struct Part {
  uint64_t total = 0;
  uint64_t skipped = 0;  // Rows that would come before these.
  std::vector<Row> rows;
  Statistics statistics;
  double top_score = 0;  // Of all matches, for BM25STD.NORM.
  int64_t taken_us = 0;
  std::vector<NearWord> near_words;
  std::vector<Profile> profiles;
  // For FT.INFO.
  uint64_t unfit = 0;
  std::string unfit_key;
  std::string unfit_problem;
  uint64_t waiting_vectors = 0;
  double share_built = 1;
  std::string_view extensions;

  void visit(auto& codec) {
    codec(total, skipped, rows, statistics, unfit, unfit_key, unfit_problem, waiting_vectors,
          share_built);
    codec.rest(extensions);
  }
};

// What visit() leaves out travels in an extension. A node of 0.3.0 skips it, and so
// must not get nulls: `has_nulls` says whether they stay.
[[nodiscard]] std::string encode_part(Part part, bool has_nulls);
[[nodiscard]] bool decode_part(std::string_view bytes, Part* part);

struct PartOrder {
  enum class Round : uint8_t {
    kAlone,       // No other node is asked.
    kStatistics,  // Only those.
    kRows,
  };
  struct Range : TokenRange {
    void visit(auto& codec) { codec(first, last); }
  };

  [[nodiscard]] bool has(Token token) const {
    const auto found = std::ranges::lower_bound(ranges, token, {}, &Range::last);
    return found != ranges.end() && found->first <= token;
  }

  std::string index;
  uint64_t digest = 0;                         // Of its definition.
  std::vector<Range> ranges = {{kAllTokens}};  // They ascend.
  Round round = Round::kAlone;
  Statistics statistics;       // Of all nodes, for kRows.
  bool is_of_primary = false;  // The node has to be the primary of the ranges.
  bool has_others = false;     // It need not wait until its index is built.
  std::string_view extensions;

  void visit(auto& codec) {
    codec(index, digest, ranges, round, statistics, is_of_primary, has_others);
    codec.require(round <= Round::kRows);
    codec.rest(extensions);
  }
};

// What the client's node says about how the query is to be read.
struct OrderContext {
  std::optional<Settings> settings;    // A node of 0.3.0 sends none.
  std::vector<SynonymGroup> synonyms;  // Those that the query needs.
};

// The context travels in extensions. With `is_binding`, a node that does not know that refuses
// the order, since it would answer another question.
[[nodiscard]] std::string encode_order(PartOrder order, OrderContext context, bool is_binding);
[[nodiscard]] bool decode_order(std::string_view bytes, PartOrder* order, OrderContext* context);

}  // namespace dyno::search
