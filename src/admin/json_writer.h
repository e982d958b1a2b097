// SPDX-License-Identifier: Apache-2.0
//
// Writes JSON from left to right. The caller closes what it opens.
#pragma once

#include <cmath>
#include <concepts>
#include <cstdio>
#include <string>
#include <string_view>

#include "protocol/utf8.h"
#include "src/admin/json_text.h"

namespace dyno {

class JsonWriter {
 public:
  // `bracket` is { or [, and } or ].
  JsonWriter& open(char bracket) { return put({&bracket, 1}); }
  JsonWriter& close(char bracket) {
    text_ += bracket;
    return *this;
  }
  // Of the next value.
  JsonWriter& name(std::string_view name) { return put(json_quoted(name) + ":"); }

  JsonWriter& value(std::string_view text) { return put(json_quoted(text)); }
  template <std::integral Number>
  JsonWriter& value(Number number) {
    if constexpr (std::same_as<Number, bool>) return put(number ? "true" : "false");
    return put(std::to_string(number));
  }
  // Null if it is not finite.
  JsonWriter& value(double number) {
    char text[32];
    std::snprintf(text, sizeof(text), std::abs(number) < 1e4 ? "%.4g" : "%.0f", number);
    return put(std::isfinite(number) ? text : "null");
  }
  JsonWriter& add(std::string_view field, const auto& content) {
    return name(field).value(content);
  }
  JsonWriter& add_list(std::string_view field, const auto& items) {
    name(field).open('[');
    for (const auto& item : items) value(item);
    return close(']');
  }

  // Texts may have any bytes, but one that is no UTF-8 would spoil the whole page.
  [[nodiscard]] std::string text() const { return as_utf8(text_) + "\n"; }

 private:
  JsonWriter& put(std::string_view token) {
    const bool is_first =
        text_.empty() || text_.back() == '{' || text_.back() == '[' || text_.back() == ':';
    if (!is_first) text_ += ',';
    text_ += token;
    return *this;
  }

  std::string text_;
};

}  // namespace dyno
