// SPDX-License-Identifier: Apache-2.0
//
// Chinese, by ICU's dictionary and tables. Thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dyno::search {

// The words of a text that has no blanks between them, without its punctuation. They are parts of
// the text.
[[nodiscard]] std::vector<std::string_view> chinese_words_in(std::string_view text);
// With simplified characters in place of traditional ones.
[[nodiscard]] std::string simplified_chinese(std::string_view word);

}  // namespace dyno::search
