// SPDX-License-Identifier: Apache-2.0
//
// How texts become words: splitting, case and stems. Thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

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
// In lower case. A backslash makes the next byte part of a word.
[[nodiscard]] std::vector<std::string> words_of(std::string_view text);

// `language` is in lower case.
[[nodiscard]] bool is_language(std::string_view language);
// REQUIRES: is_language().
[[nodiscard]] std::string stem_of(std::string_view word, const std::string& language);

// Whether so many insertions, deletions and replacements of bytes make one of the other.
[[nodiscard]] bool are_within_edits(std::string_view a, std::string_view b, size_t edits);

}  // namespace dyno::search
