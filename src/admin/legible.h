// SPDX-License-Identifier: Apache-2.0
//
// Users' bytes as text for the console.
#pragma once

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>

#include "protocol/utf8.h"

namespace dyno {

// Bytes that are no text are written as redis-cli does, so that different names look different.
// The page does the same for characters that do not show.
[[nodiscard]] inline std::string legible(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const auto first = static_cast<unsigned char>(bytes.front());
    const size_t length = first < ' ' || first == 0x7f ? 0 : utf8_length(bytes);
    char code[8];
    std::snprintf(code, sizeof(code), "\\x%02x", first);
    if (first == '\\') text += '\\';
    text += length == 0 ? code : bytes.substr(0, length);
    bytes.remove_prefix(std::max<size_t>(length, 1));
  }
  return text;
}

}  // namespace dyno
