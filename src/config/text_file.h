// SPDX-License-Identifier: Apache-2.0
//
// What editors and web pages leave unseen in the files that operators write.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dyno {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
inline constexpr std::string_view kSaveAsUtf8 =
    "expected UTF-8 text, found UTF-16; save the file as UTF-8";

// As Windows PowerShell writes with '>'.
[[nodiscard]] inline bool is_utf16(std::string_view file) {
  return file.starts_with("\xff\xfe") || file.starts_with("\xfe\xff");
}

// The bytes of the blank with which `text` begins, or 0. No-break spaces, thin spaces and those
// without width are blanks too; the end of a line is not.
[[nodiscard]] inline size_t blank_length(std::string_view text) {
  static constexpr std::string_view kBlanks[] = {" ",      "\t",     "\u00a0", "\u2007",
                                                 "\u2009", "\u200b", "\u202f", "\u3000"};
  for (const std::string_view blank : kBlanks) {
    if (text.starts_with(blank)) return blank.size();
  }
  return 0;
}

[[nodiscard]] inline std::string_view after_blanks(std::string_view text) {
  while (const size_t length = blank_length(text)) text.remove_prefix(length);
  return text;
}

// Quotes what an operator wrote, shortened and without control bytes.
inline constexpr size_t kShownBytesMax = 60;
[[nodiscard]] inline std::string shown_in_quotes(std::string_view text) {
  std::string out = "\"";
  for (const char c : text.substr(0, kShownBytesMax)) {
    out += static_cast<unsigned char>(c) < 0x20 ? '?' : c;
  }
  return out + (text.size() > kShownBytesMax ? "...\"" : "\"");
}

// Without the plain blanks and ends of lines around it.
[[nodiscard]] inline std::string_view without_margins(std::string_view text) {
  constexpr std::string_view kMargin = " \t\r\n";
  text = text.substr(0, text.find_last_not_of(kMargin) + 1);
  return text.empty() ? text : text.substr(text.find_first_not_of(kMargin));
}

}  // namespace dyno
