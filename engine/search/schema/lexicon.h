// SPDX-License-Identifier: Apache-2.0
//
// The synonyms of all indexes, and the dictionaries of FT.SPELLCHECK. Only queries read them, so a
// change of them builds no index anew.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

namespace dyno::search {

using WordSet = std::set<std::string, std::less<>>;
using WordSets = std::map<std::string, WordSet, std::less<>>;

// Groups of words that find each other. A word may be in several.
class Synonyms {
 public:
  void add(const std::string& group, const std::string& word) {
    words_[group].insert(word);
    groups_[word].insert(group);
  }
  [[nodiscard]] const WordSets& words_by_group() const { return words_; }
  [[nodiscard]] const WordSets& groups_by_word() const { return groups_; }

 private:
  WordSets words_;
  WordSets groups_;
};

struct Lexicon {
  static constexpr size_t kWordsMax = 100'000;  // Of all groups and dictionaries together.
  static constexpr size_t kWordBytesMax = 256;  // Also of the name of a group or a dictionary.
  static constexpr size_t kBytesMax = 16 << 20;

  // Null if the index has none.
  [[nodiscard]] const Synonyms* synonyms_of(std::string_view index) const {
    const auto found = synonyms.find(index);
    return found == synonyms.end() ? nullptr : &found->second;
  }
  [[nodiscard]] bool is_within_limits() const {
    size_t count = 0;
    size_t bytes = 0;
    // Each word is stored with the names of its list.
    const auto add = [&](std::string_view index, const WordSets& lists) {
      for (const auto& [name, words] : lists) {
        count += words.size();
        for (const std::string& word : words) bytes += index.size() + name.size() + word.size();
      }
    };
    for (const auto& [index, groups] : synonyms) add(index, groups.words_by_group());
    add("", dictionaries);
    return count <= kWordsMax && bytes <= kBytesMax;
  }

  std::map<std::string, Synonyms, std::less<>> synonyms;  // By the name of their index.
  WordSets dictionaries;                                  // None is empty.
};
using SharedLexicon = std::shared_ptr<const Lexicon>;

}  // namespace dyno::search
