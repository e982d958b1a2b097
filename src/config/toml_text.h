// SPDX-License-Identifier: Apache-2.0
//
// Finds strings, comments and statements in a text that is meant to be TOML, and may not be.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

// The offset behind a string that begins at `at`. One that is not closed ends with its line, or
// with the source if it may have several lines.
[[nodiscard]] size_t skip_toml_string(std::string_view source, size_t at);

// With spaces in place of a byte order mark, and of the blanks of text_file.h outside strings and
// comments. Every other byte keeps its offset.
[[nodiscard]] std::string with_plain_blanks(std::string source);

// The header of a section, or a key with its value, which may take several lines.
struct TomlStatement {
  std::string_view text;
  size_t line = 0;  // Where it begins, from 1.
  size_t column = 0;
};

[[nodiscard]] std::vector<TomlStatement> toml_statements(std::string_view source, size_t count_max);

}  // namespace dyno
