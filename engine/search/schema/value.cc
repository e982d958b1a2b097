// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/value.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include "protocol/number.h"

namespace dyno::search {

std::string number_text(double number) {
  if (std::isnan(number)) return "nan";
  if (std::abs(number) < 9e18 && number == std::trunc(number)) {
    return std::to_string(static_cast<int64_t>(number));
  }
  char text[32];
  return {text, static_cast<size_t>(std::snprintf(text, sizeof text, "%.12g", number))};
}

bool Value::is_true() const {
  return kind == Kind::kNumber ? number != 0 : !text.empty() || !items.empty();
}

std::optional<double> Value::as_number() const {
  if (kind == Kind::kNumber) return number;
  if (kind != Kind::kText) return std::nullopt;
  if (text.empty()) return 0;
  const size_t begin = text.find_first_not_of(" \t\n\v\f\r");
  return begin == text.npos ? std::nullopt : parse_double(std::string_view(text).substr(begin));
}

std::string Value::as_text() const {
  return kind == Kind::kNumber && text.empty() ? number_text(number) : text;
}

size_t Value::bytes() const {
  size_t sum = sizeof(Value) + text.size() + shown.size();
  for (const Value& item : items) sum += item.bytes();
  return sum;
}

int compare_values(const Value& a, const Value& b) {
  if (a.kind != b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.kind == Value::Kind::kNumber) {
    if (std::isnan(a.number) || std::isnan(b.number)) {
      return int{std::isnan(a.number)} - int{std::isnan(b.number)};
    }
    return a.number < b.number ? -1 : a.number > b.number ? 1 : 0;
  }
  for (size_t i = 0; i < std::min(a.items.size(), b.items.size()); ++i) {
    if (const int order = compare_values(a.items[i], b.items[i])) return order;
  }
  if (a.items.size() != b.items.size()) return a.items.size() < b.items.size() ? -1 : 1;
  return a.text.compare(b.text);
}

const Value* Record::find(std::string_view name) const {
  for (const auto& [each, value] : values) {
    if (each == name) return &value;
  }
  return nullptr;
}

const Value& Record::operator[](std::string_view name) const {
  static const Value kNothing;
  const Value* found = find(name);
  return found == nullptr ? kNothing : *found;
}

void Record::set(std::string_view name, Value value) {
  const auto found = std::ranges::find(
      values, name, [](const auto& each) -> std::string_view { return each.first; });
  (found != values.end() ? *found : values.emplace_back(name, Value())).second = std::move(value);
}

size_t Record::bytes() const {
  size_t sum = sizeof(Record);
  for (const auto& [name, value] : values) sum += sizeof(std::string) + name.size() + value.bytes();
  return sum;
}

}  // namespace dyno::search
