// SPDX-License-Identifier: Apache-2.0
//
// A query's clauses, bound to the contents of an index. An intersection lists the documents of its
// smallest part and tests them against the others, so its cost is that of the smallest.
//
// Valid while the index does not change. Results are wrong once the effort has failed.
#pragma once

#include <memory>
#include <vector>

#include "engine/search/query/profile.h"
#include "engine/search/query/query.h"
#include "engine/search/query/scorer.h"
#include "engine/search/schema/effort.h"

namespace dyno::search {

// A word of a document that a query matches.
struct Occurrence {
  int64_t position = 0;
  FieldId field = 0;
  TermId word = kNoTerm;
  TermId term = kNoTerm;  // The word, its stem or its sound.
};

class Matcher {
 public:
  virtual ~Matcher() = default;

  // About how many documents list() has to look at.
  [[nodiscard]] virtual size_t estimate() = 0;
  // Each once.
  [[nodiscard]] virtual std::vector<DocId> list() = 0;
  // REQUIRES: the document exists.
  [[nodiscard]] virtual bool test(DocId doc) = 0;
  // The others REQUIRE test(doc).
  [[nodiscard]] virtual double score(DocId /*doc*/, Scorer& /*scorer*/) { return 0; }
  virtual void add_occurrences(DocId /*doc*/, std::vector<Occurrence>* /*found*/) {}
  // See spread_of().
  [[nodiscard]] virtual double spread(DocId /*doc*/) { return 1; }
};

// The patterns of a query stand for at most so many terms together.
inline constexpr size_t kExpansionsMax = 100'000;

// Adds the terms that scores depend on to `scored`. With a profile, which must outlive it, each
// clause keeps a step of that.
[[nodiscard]] std::unique_ptr<Matcher> make_matcher(const Query& query, const Index& index,
                                                    Effort& effort, std::vector<TermId>* scored,
                                                    Profile* profile = nullptr);

}  // namespace dyno::search
