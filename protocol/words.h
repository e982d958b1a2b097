// SPDX-License-Identifier: Apache-2.0
//
// The words of commands and rules: splits them, and matches them ignoring case.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "protocol/number.h"

namespace dyno {

// True when `arg` is the option `word`, e.g. is_word(args[2], "LIMIT").
[[nodiscard]] inline bool is_word(std::string_view arg, std::string_view word) {
  return arg.size() == word.size() && equals_ignore_case(arg, word);
}

// The parts of the text between runs of `blanks`; none is empty.
[[nodiscard]] inline std::vector<std::string_view> plain_words(std::string_view text,
                                                               std::string_view blanks = " ") {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of(blanks), text.size());
    if (end > 0) words.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

}  // namespace dyno
