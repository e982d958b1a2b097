// SPDX-License-Identifier: Apache-2.0
//
// How texts become words: splitting, case and stems. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/schema/chinese.h"

namespace dyno::search {

// Letters, digits, the underscore, and all that is not ASCII.
[[nodiscard]] inline bool is_word_byte(char byte) {
  const auto code = static_cast<unsigned char>(byte);
  return code >= 0x80 || (code >= '0' && code <= '9') || code == '_' ||
         ((code | 32) >= 'a' && (code | 32) <= 'z');
}
[[nodiscard]] inline bool is_blank(char byte) {
  return byte == ' ' || (byte >= '\t' && byte <= '\r');
}
[[nodiscard]] std::string_view trimmed(std::string_view text);

// Bytes that are not UTF-8 stay as they are.
[[nodiscard]] std::string lower_case(std::string_view text);
[[nodiscard]] std::string upper_case(std::string_view text);
// By which SORTABLE fields sort and group: "Maße" becomes "masse".
[[nodiscard]] std::string case_folded(std::string_view text);

// Chinese, or a language that has a stemmer. The number holds only within a process.
enum class Language : uint8_t { kChinese = UINT8_MAX };
// The name may be in any case.
[[nodiscard]] std::optional<Language> find_language(std::string_view name);
[[nodiscard]] std::string_view name_of(Language language);
// That of a Chinese word is its simplified form.
[[nodiscard]] std::string stem_of(std::string_view word, Language language);

[[nodiscard]] bool is_ascii(std::string_view text);
// Whether this run of word bytes may be several words.
[[nodiscard]] inline bool needs_segmenting(std::string_view run, Language language) {
  return language == Language::kChinese && !is_ascii(run);
}

// Calls visit(word, begin, end) while it returns true, with each word in lower case and its place
// in the text. A backslash makes the next byte part of a word.
template <class Visit>
void for_each_word(std::string_view text, Language language, const Visit& visit) {
  std::string word;
  size_t begin = 0;
  for (size_t at = 0; at <= text.size(); ++at) {
    if (word.empty()) begin = at;
    if (at + 1 < text.size() && text[at] == '\\') {
      word += text[++at];
    } else if (at < text.size() && is_word_byte(text[at])) {
      word += text[at];
    } else if (needs_segmenting(word, language)) {
      for (const std::string_view part : chinese_words_in(text.substr(begin, at - begin))) {
        const auto first = static_cast<size_t>(part.data() - text.data());
        if (!visit(lower_case(part), first, first + part.size())) return;
      }
      word.clear();
    } else if (!word.empty()) {
      if (!visit(lower_case(word), begin, at)) return;
      word.clear();
    }
  }
}
[[nodiscard]] std::vector<std::string> words_of(std::string_view text, Language language);

// A letter is a code point, or a byte that is not UTF-8.
[[nodiscard]] size_t letter_count(std::string_view text);
// Whether so many insertions, deletions and replacements of letters make one of the other.
[[nodiscard]] bool are_within_edits(std::string_view a, std::string_view b, size_t edits);
// `?` stands for a letter, `*` for any number of them, and a backslash precedes a literal byte.
// REQUIRES: each `[` has a backslash.
[[nodiscard]] bool fits_wildcards(std::string_view pattern, std::string_view text);

}  // namespace dyno::search
