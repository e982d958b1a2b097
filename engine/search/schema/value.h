// SPDX-License-Identifier: Apache-2.0
//
// The values and the records that FT.AGGREGATE computes with.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno::search {

// With twelve digits, as Redis shows scores and distances; whole numbers in full.
[[nodiscard]] std::string number_text(double number);

struct Value {
  enum class Kind : uint8_t { kNull, kNumber, kText, kList, kError };

  [[nodiscard]] static Value of(double number) { return {Kind::kNumber, number}; }
  [[nodiscard]] static Value of(std::string text) { return {Kind::kText, 0, std::move(text)}; }
  // It ends an aggregation, and is in no record.
  [[nodiscard]] static Value error(std::string text) { return {Kind::kError, 0, std::move(text)}; }

  [[nodiscard]] bool is_null() const { return kind == Kind::kNull; }
  [[nodiscard]] bool is_text() const { return kind == Kind::kText; }
  [[nodiscard]] bool is_error() const { return kind == Kind::kError; }
  [[nodiscard]] bool is_true() const;
  // Also of a text that is a number. As in Redis, the empty one is 0.
  [[nodiscard]] std::optional<double> as_number() const;
  [[nodiscard]] std::string as_text() const;
  [[nodiscard]] size_t bytes() const;

  Kind kind = Kind::kNull;
  double number = 0;
  std::string text = {};  // A number that was loaded keeps it.
  std::vector<Value> items = {};
  std::string shown = {};  // If not empty, replies have this in its place.
};

// A total order, by kind first; NaN is the greatest number. Negative if `a` is less.
[[nodiscard]] int compare_values(const Value& a, const Value& b);
struct ValueLess {
  bool operator()(const Value& a, const Value& b) const { return compare_values(a, b) < 0; }
};

struct Record {
  // Both give null if it has none.
  [[nodiscard]] const Value* find(std::string_view name) const;
  [[nodiscard]] const Value& operator[](std::string_view name) const;
  void set(std::string_view name, Value value);
  [[nodiscard]] size_t bytes() const;

  std::vector<std::pair<std::string, Value>> values;
};

}  // namespace dyno::search
