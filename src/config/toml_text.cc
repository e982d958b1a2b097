// SPDX-License-Identifier: Apache-2.0
#include "src/config/toml_text.h"

#include <algorithm>

#include "src/config/text_file.h"

namespace dyno {
namespace {

// The offset behind the string, the comment or the single byte at `at`.
size_t skip_toml_token(std::string_view source, size_t at) {
  if (source[at] == '"' || source[at] == '\'') return skip_toml_string(source, at);
  return source[at] == '#' ? std::min(source.find('\n', at), source.size()) : at + 1;
}

// The end of the first line that leaves no bracket open; of the first line if there is none.
size_t statement_end(std::string_view source, size_t begin) {
  size_t depth = 0;
  for (size_t i = begin; i < source.size(); i = skip_toml_token(source, i)) {
    const char c = source[i];
    if (c == '\n' && depth == 0) return i;
    if (c == '[' || c == '{') ++depth;
    if ((c == ']' || c == '}') && depth > 0) --depth;
  }
  return depth == 0 ? source.size() : std::min(source.find('\n', begin), source.size());
}

}  // namespace

size_t skip_toml_string(std::string_view source, size_t at) {
  const char quote = source[at];
  const std::string triple(3, quote);
  const bool multi = source.substr(at, 3) == triple;
  size_t i = at + (multi ? 3 : 1);
  while (i < source.size()) {
    if (source[i] == '\\' && quote == '"') {
      i += 2;
    } else if (multi ? source.substr(i, 3) == triple : source[i] == quote) {
      return i + (multi ? 3 : 1);
    } else if (source[i] == '\n' && !multi) {
      return i;
    } else {
      ++i;
    }
  }
  return source.size();
}

std::string with_plain_blanks(std::string source) {
  if (source.starts_with(kByteOrderMark)) std::fill_n(source.begin(), kByteOrderMark.size(), ' ');
  for (size_t i = 0; i < source.size(); i = skip_toml_token(source, i)) {
    std::fill_n(source.data() + i, blank_length(std::string_view(source).substr(i)), ' ');
  }
  return source;
}

std::vector<TomlStatement> toml_statements(std::string_view source, size_t count_max) {
  std::vector<TomlStatement> statements;
  size_t line = 1;
  for (size_t at = 0; at < source.size() && statements.size() < count_max;) {
    const size_t begin = std::min(source.find_first_not_of(" \t\r", at), source.size());
    const size_t end = statement_end(source, begin);
    const std::string_view text = source.substr(begin, end - begin);
    if (!text.empty() && !text.starts_with('#')) statements.push_back({text, line, begin - at + 1});
    line += static_cast<size_t>(std::ranges::count(text, '\n')) + 1;
    at = end + 1;
  }
  return statements;
}

}  // namespace dyno
