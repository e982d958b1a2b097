// SPDX-License-Identifier: Apache-2.0
//
// A number of a document. Integers and doubles differ: 1.0 stays 1.0.
#pragma once

#include <compare>
#include <cstdint>

namespace dyno::json {

struct Number {
  enum class Form : uint8_t {
    kInteger,
    kLarge,  // From 2^63 to 2^64 - 1. Arithmetic treats it as a double.
    kReal,   // Finite.
  };

  Form form = Form::kInteger;
  int64_t whole = 0;  // For kLarge, the bits of the unsigned number.
  double real = 0;

  [[nodiscard]] static Number of(int64_t value) { return {Form::kInteger, value, 0}; }
  [[nodiscard]] static Number of(double value) { return {Form::kReal, 0, value}; }
  [[nodiscard]] static Number of(uint64_t value) {
    return {value >> 63 ? Form::kLarge : Form::kInteger, static_cast<int64_t>(value), 0};
  }

  [[nodiscard]] bool is_integer() const { return form == Form::kInteger; }
  [[nodiscard]] double as_double() const {
    if (form == Form::kReal) return real;
    return is_integer() ? static_cast<double>(whole)
                        : static_cast<double>(static_cast<uint64_t>(whole));
  }
};

// By value, whatever the forms.
[[nodiscard]] inline std::partial_ordering compare(const Number& a, const Number& b) {
  if (a.form == b.form && a.form != Number::Form::kReal) return a.whole <=> b.whole;
  return a.as_double() <=> b.as_double();
}

}  // namespace dyno::json
