// SPDX-License-Identifier: Apache-2.0
//
// Writes JSON from left to right. The caller closes what it opens.
//
// Texts may have any bytes: those that are no UTF-8 become U+FFFD. The output is printable ASCII,
// so that no reader sees the end of a line or a terminal's command in a text.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>

namespace dyno {

class JsonWriter {
 public:
  enum class Layout : uint8_t {
    kOneLine,
    kLines,     // One for each item of the outermost value.
    kIndented,  // One for each item.
  };

  // Fractions are rounded to so many significant `digits`; whole parts are kept.
  explicit JsonWriter(Layout layout = Layout::kOneLine, int digits = 4)
      : layout_(layout), digits_(digits) {}

  // `bracket` is { or [, and } or ].
  JsonWriter& open(char bracket);
  JsonWriter& close(char bracket);
  // Of the next value.
  JsonWriter& name(std::string_view name);

  JsonWriter& null() { return put("null"); }
  JsonWriter& value(std::string_view text);
  template <std::integral Number>
  JsonWriter& value(Number number) {
    if constexpr (std::same_as<Number, bool>) return put(number ? "true" : "false");
    return put(std::to_string(number));
  }
  // Null if it is not finite.
  JsonWriter& value(double number);
  JsonWriter& add(std::string_view field, const auto& content) {
    return name(field).value(content);
  }
  JsonWriter& add_list(std::string_view field, const auto& items) {
    name(field).open('[');
    for (const auto& item : items) value(item);
    return close(']');
  }

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  enum class Place : uint8_t { kFirst, kFurther, kAfterName };

  JsonWriter& put(std::string_view token);
  void indent();

  const Layout layout_;
  const int digits_;
  std::string text_;
  size_t depth_ = 0;
  Place place_ = Place::kFirst;
};

}  // namespace dyno
