// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/functions.h"

#include <algorithm>
#include <cmath>
#include <ctime>
#include <functional>

#include "engine/search/schema/arguments.h"
#include "engine/search/schema/document.h"
#include "engine/search/schema/language.h"
#include "protocol/words.h"

namespace dyno::search {
namespace {

using Operands = std::span<const Value>;

double real(const Value& value) {
  return value.as_number().value_or(NAN);
}

Value truth(bool holds) {
  return Value::of(holds ? 1.0 : 0.0);
}

template <class Operation>
Value arithmetic(Operands in, const Operation& operation) {
  for (const Value& each : in) {
    if (each.as_number()) continue;
    return Value::error("Could not convert value to a number: " +
                        (each.is_text() ? cited(each.text) : "it is null or a list"));
  }
  return Value::of(operation(real(in[0]), real(in[1])));
}

// A text is compared with a number as a number; nothing if it is none. Null is the least.
std::optional<int> order_of(const Value& a, const Value& b) {
  if (a.kind == b.kind || a.is_null() || b.is_null()) return compare_values(a, b);
  if (a.kind != Value::Kind::kNumber && b.kind != Value::Kind::kNumber) return compare_values(a, b);
  if (!a.as_number() || !b.as_number()) return std::nullopt;
  return compare_values(Value::of(real(a)), Value::of(real(b)));
}

template <class Holds>
Value ordered(Operands in) {
  if (const std::optional<int> order = order_of(in[0], in[1])) return truth(Holds()(*order, 0));
  return Value::error("Error converting string " + cited(in[in[0].as_number() ? 1 : 0].text) +
                      " to number");
}

// The function's first `kCount` arguments have to be texts.
template <size_t kCount, Value (*kCall)(Operands)>
Value of_texts(Operands in) {
  for (size_t i = 0; i < std::min(kCount, in.size()); ++i) {
    if (!in[i].is_text()) {
      return Value::error("Invalid type for argument " + std::to_string(i) + ": expected a string");
    }
  }
  return kCall(in);
}

template <std::string (*kChange)(std::string_view)>
Value in_case(Operands in) {
  return in[0].is_text() ? Value::of(kChange(in[0].text)) : Value();
}

Value converted_number(Operands in) {
  if (in[0].as_number()) return Value::of(real(in[0]));
  return Value::error("to_number: cannot convert string " + cited(in[0].text));
}

Value length_of_text(Operands in) {
  return Value::of(static_cast<double>(in[0].text.size()));
}

Value begins_with(Operands in) {
  return truth(in[0].text.starts_with(in[1].text));
}

Value overlong_text() {
  return Value::error("ERR format and split work with at most 1 MiB");
}

Value occurrences(Operands in) {
  const std::string text = in[0].as_text();
  const std::string part = in[1].as_text();
  if (part.empty()) return Value::of(static_cast<double>(text.size() + 1));
  double count = 0;
  for (size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return Value::of(count);
}

// Both numbers count bytes. A negative count leaves out so many at the end, and an offset before
// the beginning gives nothing.
Value substring(Operands in) {
  const std::string& text = in[0].text;
  const auto size = static_cast<double>(text.size());
  const double from = std::trunc(real(in[1]));
  const double count = std::trunc(real(in[2]));
  if (std::isnan(from) || std::isnan(count)) {
    return Value::error("Invalid type for an offset or a count: expected a number");
  }
  const double begin = from < -size ? size : std::min(from < 0 ? size + from : from, size);
  const double length = std::clamp(count < 0 ? size - begin + count : count, 0.0, size);
  return Value::of(text.substr(static_cast<size_t>(begin), static_cast<size_t>(length)));
}

Value formatted(Operands in) {
  const std::string& form = in[0].text;
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '%' || form[++i] == '%') {
      text += form[i];
    } else if (i == form.size()) {
      return Value::error("Bad format string!");
    } else if (next == in.size()) {
      return Value::error("Not enough arguments for format");
    } else if (form[i] != 's') {
      return Value::error("Unknown format specifier passed");
    } else {
      text += in[next].is_null() ? "(null)" : in[next].as_text();
      ++next;
    }
    if (text.size() > Function::kTextBytesMax) return overlong_text();
  }
  return Value::of(std::move(text));
}

Value split_text(Operands in) {
  const std::string& text = in[0].text;
  if (text.size() > Function::kTextBytesMax) return overlong_text();
  const std::string strip = in.size() > 2 ? in[2].text : " ";
  Value list{Value::Kind::kList};
  for (std::string_view piece : plain_words(text, in.size() > 1 ? in[1].text : ",")) {
    piece.remove_prefix(std::min(piece.find_first_not_of(strip), piece.size()));
    piece = piece.substr(0, piece.find_last_not_of(strip) + 1);
    if (!piece.empty()) list.items.push_back(Value::of(std::string(piece)));
  }
  return list;
}

constexpr std::string_view kTimeForm = "%FT%TZ";

// Calls use(time in UTC), unless the value is no Unix time.
template <class Use>
Value with_time(const Value& value, const Use& use) {
  const double seconds = real(value);
  if (!(std::abs(seconds) < 1e13)) return {};
  const auto whole = static_cast<time_t>(seconds);
  std::tm time{};
  return gmtime_r(&whole, &time) == nullptr ? Value() : use(time);
}

Value time_text(Operands in) {
  const std::string form = in.size() > 1 ? in[1].as_text() : std::string(kTimeForm);
  return with_time(in[0], [&](const std::tm& time) {
    char text[1024];
    const size_t size = std::strftime(text, sizeof text, form.c_str(), &time);
    return size == 0 ? Value() : Value::of(std::string(text, size));
  });
}

Value parsed_time(Operands in) {
  std::tm time{};
  if (strptime(in[0].as_text().c_str(), in[1].as_text().c_str(), &time) == nullptr) return {};
  return Value::of(static_cast<double>(timegm(&time)));
}

// Redis rounds and takes apart only the times from 1970 on.
bool is_since_epoch(const Value& value) {
  return real(value) >= 0;
}

template <int std::tm::*kMember, int kAdded = 0>
Value time_member(Operands in) {
  if (!is_since_epoch(in[0])) return {};
  return with_time(in[0], [](const std::tm& time) {
    return Value::of(static_cast<double>(time.*kMember + kAdded));
  });
}

template <int kSeconds>
Value rounded_time(Operands in) {
  return is_since_epoch(in[0]) ? Value::of(std::floor(real(in[0]) / kSeconds) * kSeconds) : Value();
}

Value first_of_month(Operands in) {
  if (!is_since_epoch(in[0])) return {};
  return with_time(in[0], [](std::tm time) {
    time.tm_mday = 1;
    time.tm_hour = time.tm_min = time.tm_sec = 0;
    return Value::of(static_cast<double>(timegm(&time)));
  });
}

// Each of the two places is one text, or two numbers.
Value metres_between(Operands in) {
  geohash::Point points[2];
  for (geohash::Point& point : points) {
    if (in.empty()) return Value::of(double{NAN});
    const std::optional<geohash::Point> place = parse_place(in[0].text);
    if (!place && in.size() < 2) return Value::of(double{NAN});
    point = place ? *place : geohash::Point{real(in[0]), real(in[1])};
    in = in.subspan(place ? 1 : 2);
  }
  return Value::of(std::round(geohash::distance_m(points[0], points[1]) * 100) / 100);
}

using Evaluation = Function::Form;

constexpr Function kAllFunctions[] = {
    {"+", 2, 2, [](Operands in) { return arithmetic(in, std::plus()); }},
    {"-", 2, 2, [](Operands in) { return arithmetic(in, std::minus()); }},
    {"*", 2, 2, [](Operands in) { return arithmetic(in, std::multiplies()); }},
    {"/", 2, 2, [](Operands in) { return arithmetic(in, std::divides()); }},
    {"%", 2, 2,
     [](Operands in) {
       return arithmetic(in, [](double a, double b) { return std::fmod(a, b); });
     }},
    {"^", 2, 2,
     [](Operands in) { return arithmetic(in, [](double a, double b) { return std::pow(a, b); }); }},
    {"==", 2, 2, [](Operands in) { return truth(order_of(in[0], in[1]) == 0); },
     Evaluation::kComparison},
    {"!=", 2, 2, [](Operands in) { return truth(order_of(in[0], in[1]) != 0); },
     Evaluation::kComparison},
    {"<", 2, 2, ordered<std::less<>>, Evaluation::kComparison},
    {"<=", 2, 2, ordered<std::less_equal<>>, Evaluation::kComparison},
    {">", 2, 2, ordered<std::greater<>>, Evaluation::kComparison},
    {">=", 2, 2, ordered<std::greater_equal<>>, Evaluation::kComparison},
    {"&&", 2, 2, [](Operands in) { return truth(in.back().is_true()); }, Evaluation::kAnd},
    {"||", 2, 2, [](Operands in) { return truth(in.back().is_true()); }, Evaluation::kOr},
    {"!", 1, 1, [](Operands in) { return truth(!in[0].is_true()); }, Evaluation::kNot},
    {"exists", 1, 1, [](Operands in) { return truth(!in[0].is_null()); }, Evaluation::kExists},
    {"case", 3, 3, [](Operands in) { return in.back(); }, Evaluation::kCase},
    {"abs", 1, 1, [](Operands in) { return Value::of(std::abs(real(in[0]))); }},
    {"ceil", 1, 1, [](Operands in) { return Value::of(std::ceil(real(in[0]))); }},
    {"floor", 1, 1, [](Operands in) { return Value::of(std::floor(real(in[0]))); }},
    {"log", 1, 1, [](Operands in) { return Value::of(std::log(real(in[0]))); }},
    {"log2", 1, 1, [](Operands in) { return Value::of(std::log2(real(in[0]))); }},
    {"exp", 1, 1, [](Operands in) { return Value::of(std::exp(real(in[0]))); }},
    {"sqrt", 1, 1, [](Operands in) { return Value::of(std::sqrt(real(in[0]))); }},
    {"to_number", 1, 1, converted_number},
    {"to_str", 1, 1, [](Operands in) { return Value::of(in[0].as_text()); }},
    {"upper", 1, 1, in_case<upper_case>},
    {"lower", 1, 1, in_case<lower_case>},
    {"strlen", 1, 1, of_texts<1, length_of_text>},
    {"startswith", 2, 2, of_texts<2, begins_with>},
    {"contains", 2, 2, of_texts<2, occurrences>},
    {"substr", 3, 3, of_texts<1, substring>},
    {"format", 1, 64, of_texts<1, formatted>},
    {"split", 1, 3, of_texts<3, split_text>},
    {"timefmt", 1, 2, time_text},
    {"parsetime", 2, 2, of_texts<2, parsed_time>},
    {"minute", 1, 1, rounded_time<60>},
    {"hour", 1, 1, rounded_time<3600>},
    {"day", 1, 1, rounded_time<86400>},
    {"month", 1, 1, first_of_month},
    {"dayofweek", 1, 1, time_member<&std::tm::tm_wday>},
    {"dayofmonth", 1, 1, time_member<&std::tm::tm_mday>},
    {"dayofyear", 1, 1, time_member<&std::tm::tm_yday>},
    {"monthofyear", 1, 1, time_member<&std::tm::tm_mon>},
    {"year", 1, 1, time_member<&std::tm::tm_year, 1900>},
    {"geodistance", 2, 4, metres_between},
};

}  // namespace

const Function* find_function(std::string_view name) {
  const auto* found = std::ranges::find(kAllFunctions, name, &Function::name);
  return found == std::end(kAllFunctions) ? nullptr : found;
}

}  // namespace dyno::search
