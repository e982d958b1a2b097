// SPDX-License-Identifier: Apache-2.0
//
// Answers a request from the contents of an index alone, for the tokens of an order. The index does
// not change meanwhile.
#pragma once

#include <memory>
#include <vector>

#include "engine/search/query/matcher.h"
#include "engine/search/query/part.h"
#include "engine/search/request.h"

namespace dyno::search {

class Finder {
 public:
  Finder(const Index& index, const Request& request, const PartOrder& order, Effort& effort);

  // Of this node's documents.
  [[nodiscard]] Statistics statistics() const;
  // Sets the total, and the first `wanted` rows with their yields. Those of KNN, and those that are
  // sorted by a loaded value, come all. KNN gets `spare` more than it asks for.
  void find_rows(const Statistics& statistics, size_t wanted, Part* part, size_t spare = 0);
  // Each is the key of a row.
  void find_tags(Part* part) const;
  void count(Part* part) const;
  // Sets the total too.
  void find_near_words(Part* part) const;
  // What the clauses have done so far, if the request asks for that.
  [[nodiscard]] const Profile& profile() const { return profile_; }

 private:
  struct Hit {
    BasicRank<std::string_view> rank;
    std::string_view key;
    DocId doc = 0;
  };

  [[nodiscard]] bool is_shown(DocId doc) const {
    return shows_all_ || order_.has(index_[doc].token);
  }
  template <class Visit>
  void for_each_hidden(const Visit& visit) const;
  [[nodiscard]] size_t shown_documents(const Term& term) const;
  [[nodiscard]] std::vector<DocId> list_matches();
  [[nodiscard]] std::vector<DocId> list_nearest(size_t count);
  [[nodiscard]] std::optional<double> distance_of(DocId doc, size_t vector) const;
  [[nodiscard]] double score_of(DocId doc, Scorer& scorer);
  [[nodiscard]] std::vector<std::string> explanation_of(DocId doc, Scorer& scorer);
  [[nodiscard]] Hit hit_of(DocId doc, Scorer& scorer);
  [[nodiscard]] std::vector<MatchedWord> matched_words(DocId doc, Scorer& scorer);
  [[nodiscard]] Row row_of(const Hit& hit, Scorer& scorer);

  const Index& index_;
  const Request& request_;
  const PartOrder& order_;
  Effort& effort_;
  bool shows_all_ = true;
  std::vector<TermId> scored_;
  Profile profile_;
  std::unique_ptr<Matcher> matcher_;
};

}  // namespace dyno::search
