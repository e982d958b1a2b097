// SPDX-License-Identifier: Apache-2.0
#include "protocol/json_writer.h"

#include <array>
#include <cmath>
#include <cstdio>

#include "protocol/utf8.h"

namespace dyno {
namespace {

void append_utf16_escape(uint32_t unit, std::string* out) {
  std::array<char, 16> digits{};
  std::snprintf(digits.data(), digits.size(), "\\u%04x", unit);
  *out += digits.data();
}

std::string json_string(std::string_view bytes) {
  const std::string whole = as_utf8(bytes);
  std::string out = "\"";
  for (std::string_view rest = whole; !rest.empty();) {
    const size_t length = utf8_length(rest);
    uint32_t point = static_cast<uint8_t>(rest[0]) & (length == 1 ? 0x7fU : 0x7fU >> length);
    for (size_t i = 1; i < length; ++i) {
      point = point << 6 | (static_cast<uint8_t>(rest[i]) & 0x3fU);
    }
    rest.remove_prefix(length);
    if (point > 0xffff) {
      append_utf16_escape(0xd7c0 + (point >> 10), &out);
      append_utf16_escape(0xdc00 + (point & 0x3ff), &out);
    } else if (point < ' ' || point > '~') {
      append_utf16_escape(point, &out);
    } else {
      if (point == '"' || point == '\\') out += '\\';
      out += static_cast<char>(point);
    }
  }
  return out + '"';
}

}  // namespace

JsonWriter& JsonWriter::open(char bracket) {
  put({&bracket, 1});
  ++depth_;
  place_ = Place::kFirst;
  return *this;
}

JsonWriter& JsonWriter::close(char bracket) {
  --depth_;
  if (layout_ == Layout::kIndented && place_ != Place::kFirst) indent();
  text_ += bracket;
  place_ = Place::kFurther;
  return *this;
}

JsonWriter& JsonWriter::name(std::string_view name) {
  put(json_string(name) + (layout_ == Layout::kIndented ? ": " : ":"));
  place_ = Place::kAfterName;
  return *this;
}

JsonWriter& JsonWriter::value(std::string_view text) {
  return put(json_string(text));
}

JsonWriter& JsonWriter::value(double number) {
  if (!std::isfinite(number)) return null();
  std::array<char, 320> text{};
  const bool has_fraction = std::abs(number) < std::pow(10.0, digits_);
  std::snprintf(text.data(), text.size(), has_fraction ? "%.*g" : "%.*f",
                has_fraction ? digits_ : 0, number);
  return put(text.data());
}

JsonWriter& JsonWriter::put(std::string_view token) {
  if (place_ == Place::kFurther) text_ += layout_ == Layout::kLines && depth_ == 1 ? ",\n" : ",";
  if (layout_ == Layout::kIndented && place_ != Place::kAfterName && depth_ > 0) indent();
  text_ += token;
  place_ = Place::kFurther;
  return *this;
}

void JsonWriter::indent() {
  text_.append("\n").append(2 * depth_, ' ');
}

}  // namespace dyno
