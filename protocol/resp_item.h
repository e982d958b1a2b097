// SPDX-License-Identifier: Apache-2.0
//
// Reads replies in RESP2 and RESP3 item by item: a simple value, a string, or the head of an
// aggregate, whose elements are the next items.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/number.h"

namespace dyno {

struct RespItem {
  char kind = 0;          // Its first byte.
  std::string_view text;  // The content of a string; otherwise the rest of its line.
  int64_t count = 0;  // Of a string's bytes, or an aggregate's elements or pairs; below 0: null.

  [[nodiscard]] bool is_string() const { return kind == '$' || kind == '=' || kind == '!'; }
  [[nodiscard]] bool is_aggregate() const {
    return kind == '*' || kind == '~' || kind == '>' || kind == '%' || kind == '|';
  }
  // How many values follow as parts of this one. Attributes precede the value that they describe.
  [[nodiscard]] uint64_t parts() const {
    if (!is_aggregate() || count < 0) return 0;
    return static_cast<uint64_t>(kind == '|' ? 2 * count + 1 : kind == '%' ? 2 * count : count);
  }
};

// Removes the first item. Nothing, and `bytes` stay, if it is incomplete or malformed.
[[nodiscard]] inline std::optional<RespItem> take_resp_item(std::string_view* bytes) {
  const size_t end = bytes->find("\r\n");
  if (end == 0 || end == std::string_view::npos) return std::nullopt;
  RespItem item{.kind = bytes->front(), .text = bytes->substr(1, end - 1)};
  size_t size = end + 2;
  if (item.is_string() || item.is_aggregate()) {
    const std::optional<int64_t> count = parse_int64(item.text);
    if (!count || *count < -1 || (item.is_aggregate() && *count > INT32_MAX)) return std::nullopt;
    item.count = *count;
  }
  if (item.is_string() && item.count >= 0) {
    const auto length = static_cast<size_t>(item.count);
    if (length + 2 > bytes->size() - size) return std::nullopt;
    item.text = bytes->substr(size, length);
    size += length + 2;
  }
  bytes->remove_prefix(size);
  return item;
}

}  // namespace dyno
