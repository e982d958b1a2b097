// SPDX-License-Identifier: Apache-2.0
//
// A dictionary of suggestions: texts with scores, found by their beginnings in any case.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/search/schema/effort.h"

namespace dyno::suggest {

class Dictionary : public memory::Counted {
 public:
  static constexpr size_t kLettersMax = 255;
  static constexpr size_t kPrefixLettersMax = 99;

  struct Suggestion {
    std::string_view text;
    float score = 0;
    std::string_view payload = {};  // Empty: none.
  };

  [[nodiscard]] static bool may_have(std::string_view text);

  [[nodiscard]] size_t size() const { return entries_.size(); }
  [[nodiscard]] size_t memory_bytes() const;
  // Its text is empty if there is none. Results are valid until the next change.
  [[nodiscard]] Suggestion find(std::string_view text) const;
  void for_each(const auto& visit) const {
    for (const auto& entry : entries_) visit(suggestion_of(entry));
  }
  // The best, with the scores that Redis gives them for this prefix. Ties go by their texts. They
  // are of no use if the effort fails.
  [[nodiscard]] std::vector<Suggestion> complete(std::string_view prefix, bool is_fuzzy,
                                                 size_t count, search::Effort& effort) const;

  // Adds or replaces it. REQUIRES: may_have().
  void put(const Suggestion& suggestion);
  void erase(std::string_view text);
  // Removes so many; true when none is left.
  bool destroy_some(size_t count);

 private:
  struct Value {
    float score = 0;
    uint32_t text_bytes = 0;
    memory::Text payload;
  };
  // By the text in lower case, a zero byte, and the text.
  using Entries = memory::NameMap<Value>;

  [[nodiscard]] static Suggestion suggestion_of(const Entries::value_type& entry);
  // All that are one edit away from `lower` and begin a suggestion. They ascend.
  [[nodiscard]] std::vector<std::string> prefixes_near(std::string_view lower,
                                                       search::Effort& effort) const;
  void erase_at(Entries::iterator at);

  Entries entries_;
  size_t text_bytes_ = 0;  // Of names and payloads.
};

}  // namespace dyno::suggest
