// SPDX-License-Identifier: Apache-2.0
//
// A command that asks for the contents of an index, with its arguments understood. Every node that
// has a part in it reads the same arguments.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/search/document.h"
#include "engine/search/pipeline.h"
#include "engine/search/query.h"
#include "engine/search/scorer.h"

namespace dyno::search {

struct Request {
  enum class Kind : uint8_t {
    kSearch,
    kAggregate,
    kInfo,
    kTagValues,
    kKeys,  // To be deleted. The total tells whether more are left.
  };
  static constexpr int64_t kTimeoutMs = 10'000;
  static constexpr int64_t kTimeoutMsMax = 600'000;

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

  // Of FT.SEARCH, FT.AGGREGATE, FT.EXPLAIN, FT.INFO, FT.TAGVALS, and the commands that drop an
  // index. Nothing after an error.
  [[nodiscard]] static std::optional<Request> parse(Args args, SharedDefinition definition,
                                                    std::string* error);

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
  [[nodiscard]] bool needs_statistics() const {
    return needs_scores() && query.has_words && scoring != Scoring::kOfDocument;
  }
  [[nodiscard]] bool loads_values() const {
    return shows_all || !shown.empty() || order.by == Order::By::kLoaded;
  }

  Kind kind = Kind::kSearch;
  SharedDefinition definition;
  Query query;
  FieldId tag_field = 0;
  int64_t timeout_ms = kTimeoutMs;
  Scoring scoring = Scoring::kBm25;
  Order order;
  size_t offset = 0;
  size_t count = Query::kRowsMax + 1;

  bool has_content = true;
  bool shows_all = false;
  bool shows_scores = false;
  bool shows_ranks = false;
  bool shows_arrays = false;  // From dialect 3 on.
  std::vector<Shown> shown;
  std::vector<Yield> yields;

  std::vector<std::string> key_names;  // Under which records have their key.
  Pipeline pipeline;
  size_t cursor_count = 0;  // 0: no cursor.
  int64_t cursor_idle_ms = 300'000;
};

// A field of the schema by its name, or else a field of the hash or a path.
[[nodiscard]] Shown shown_for(const Definition& definition, std::string_view name);

}  // namespace dyno::search
