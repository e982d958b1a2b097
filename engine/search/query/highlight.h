// SPDX-License-Identifier: Apache-2.0
//
// HIGHLIGHT and SUMMARIZE: marks the words of a text that a query has matched, and cuts the text to
// the fragments around them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/query/part.h"
#include "engine/search/schema/arguments.h"
#include "engine/search/schema/effort.h"

namespace dyno::search {

struct Marking {
  struct Tags {
    std::string open = "<b>";
    std::string close = "</b>";
  };
  struct Summary {
    size_t fragments = 3;
    size_t words = 20;
    std::string separator = "... ";
  };

  std::optional<Tags> tags;
  std::optional<Summary> summary;
};

// Those of a request, by the identifiers of fields.
class Markings {
 public:
  // False if neither option follows.
  bool read(Arguments& in, const Definition& definition);

  [[nodiscard]] bool is_any() const { return is_any_; }
  [[nodiscard]] bool summarizes() const { return summarizes_; }
  // Changes the text of the cell, which shows that field of a row with these matches.
  void apply(const Definition& definition, std::string_view identifier,
             const std::vector<MatchedWord>& matches, Cell* cell, Effort& effort) const;

 private:
  std::map<std::string, Marking, std::less<>> by_identifier_;
  bool is_any_ = false;
  bool summarizes_ = false;
};

}  // namespace dyno::search
