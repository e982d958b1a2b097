// SPDX-License-Identifier: Apache-2.0
//
// A command that asks for the contents of an index, with its arguments understood. Every node that
// has a part in it reads the same arguments.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/search/aggregate/hybrid.h"
#include "engine/search/aggregate/pipeline.h"
#include "engine/search/query/highlight.h"
#include "engine/search/query/query.h"
#include "engine/search/query/scorer.h"
#include "engine/search/schema/document.h"

namespace dyno::search {

struct Request {
  enum class Kind : uint8_t {
    kSearch,
    kAggregate,
    kHybrid,
    kInfo,
    kTagValues,
    kSpelling,
    kKeys,      // To be deleted. The total tells whether more are left.
    kPresence,  // For SKIPINITIALSCAN. The total tells whether there is a document.
  };

  struct Order {
    enum class By : uint8_t { kKey, kScore, kDistance, kIndexed, kLoaded };

    By by = By::kKey;
    bool is_descending = false;
    FieldId field = 0;  // For kIndexed and kLoaded.
    size_t vector = 0;  // For kDistance: see vector_clause().
  };
  // A distance that replies show.
  struct Yield {
    size_t vector = 0;
    std::string name;
  };
  struct Spelling {
    struct Word {
      std::string text;
      std::vector<FieldId> fields;
    };

    std::vector<Word> words;
    size_t edits = 1;
    WordSet included;  // Names of dictionaries.
    WordSet excluded;
  };

  // Of the commands that search, explain or describe an index, and those that create, alter or drop
  // one. Nothing after an error.
  [[nodiscard]] static std::optional<Request> parse(Args args, SharedDefinition definition,
                                                    const Settings& settings, std::string* error,
                                                    const Synonyms* synonyms = nullptr);

  // Parts that were made for a request with the same arguments and this digest fit this one.
  [[nodiscard]] uint64_t digest() const;
  // A node of 0.3.0 may take it too, but would mean something else by it. So neither answers
  // the other's order for it.
  [[nodiscard]] bool has_changed_meaning() const;
  // The first argument of FT._PART.
  [[nodiscard]] std::string encode(const PartOrder& part_order) const;

  // Of FT.HYBRID.
  [[nodiscard]] const Request& text_search() const { return searches.front(); }
  [[nodiscard]] const Request& vector_search() const { return searches.back(); }

  // Those of Query::ranges, and then KNN.
  [[nodiscard]] size_t vector_count() const {
    return query.ranges.size() + (query.nearest ? 1 : 0);
  }
  [[nodiscard]] const VectorClause& vector_clause(size_t number) const {
    return number < query.ranges.size() ? query.ranges[number] : *query.nearest;
  }
  [[nodiscard]] bool needs_scores() const {
    return (shows_scores || order.by == Order::By::kScore) && count != 0;
  }
  [[nodiscard]] bool scores_terms() const {
    return (query.has_words || query.has_weighted_tags) && scoring < Scoring::kOfDocument;
  }
  [[nodiscard]] bool needs_top_score() const {
    return shows_scores && scoring == Scoring::kBm25ByTop && !query.nearest;
  }
  [[nodiscard]] bool needs_statistics() const {
    if (kind == Kind::kHybrid) return text_search().needs_statistics();
    return (needs_scores() && scores_terms()) || (markings.summarizes() && query.has_words);
  }
  // The index has the value, so that no document is read for it.
  [[nodiscard]] bool is_in_index(const Shown& value) const {
    const Field* field = value.sorted ? &definition->fields[*value.sorted] : nullptr;
    return field != nullptr && (field->has_terms() || field->kind == FieldKind::kNumeric);
  }
  [[nodiscard]] bool loads_values() const {
    const auto is_indexed = [this](const Shown& each) { return is_in_index(each); };
    return shows_all || !std::ranges::all_of(shown, is_indexed) || order.by == Order::By::kLoaded;
  }

  Kind kind = Kind::kSearch;
  SharedDefinition definition;
  Settings settings;
  std::vector<SynonymGroup> synonyms;  // Those that the query needs.
  Query query;
  Spelling spelling;
  FieldId tag_field = 0;
  int64_t timeout_ms = kTimeoutMsMax;
  Scoring scoring = Scoring::kBm25;
  std::string payload;
  Order order;
  size_t offset = 0;
  size_t count = Query::kRowsMax + 1;

  bool has_content = true;
  bool shows_all = false;
  bool shows_scores = false;
  bool explains_scores = false;
  bool is_profiled = false;
  bool limits_profile = false;
  bool shows_payloads = false;
  bool shows_ranks = false;
  bool shows_arrays = false;  // From dialect 3 on.
  std::vector<Shown> shown;
  std::vector<Yield> yields;
  Markings markings;

  std::vector<Request> searches;
  Fusion fusion;

  bool computes = false;  // The rows become records.
  // Under which those have their key and their score.
  std::vector<std::string> key_names;
  std::vector<std::string> score_names;
  Pipeline pipeline;
  size_t cursor_count = 0;  // 0: no cursor.
  int64_t cursor_idle_ms = 0;
};

// A field of the schema by its name, or else a field of the hash or a path.
[[nodiscard]] Shown shown_for(const Definition& definition, std::string_view name);

}  // namespace dyno::search
