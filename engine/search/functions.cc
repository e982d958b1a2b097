// SPDX-License-Identifier: Apache-2.0
#include "engine/search/functions.h"

#include <algorithm>
#include <cmath>
#include <ctime>

#include "engine/search/document.h"
#include "engine/search/language.h"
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

// A text is compared with a number as a number, if it is one.
int order_of(Operands in) {
  const bool has_number = in[0].kind == Value::Kind::kNumber || in[1].kind == Value::Kind::kNumber;
  if (!has_number || !in[0].as_number() || !in[1].as_number()) return compare_values(in[0], in[1]);
  return compare_values(Value::of(real(in[0])), Value::of(real(in[1])));
}

bool are_ordered(Operands in) {
  return !in[0].is_null() && !in[1].is_null();
}

Value occurrences(Operands in) {
  const std::string text = in[0].as_text();
  const std::string part = in[1].as_text();
  if (part.empty()) return Value::of(static_cast<double>(text.size() + 1));
  double count = 0;
  for (size_t at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return Value::of(count);
}

Value substring(Operands in) {
  const std::string text = in[0].as_text();
  const auto size = static_cast<double>(text.size());
  const double from = real(in[1]);
  const double count = real(in[2]);
  if (in[0].is_null() || !std::isfinite(from) || !std::isfinite(count)) return {};
  const double begin = std::clamp(from < 0 ? size + from : from, 0.0, size);
  const double length = std::clamp(count < 0 ? size - begin + count + 1 : count, 0.0, size);
  return Value::of(text.substr(static_cast<size_t>(begin), static_cast<size_t>(length)));
}

Value formatted(Operands in) {
  const std::string form = in[0].as_text();
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '%' || form[++i] == '%') {
      text += form[i];
    } else if (form[i] == 's' && next < in.size() && text.size() <= Function::kTextBytesMax) {
      text += in[next].is_null() ? "(null)" : in[next].as_text();
      ++next;
    } else {
      return {};
    }
  }
  return text.size() > Function::kTextBytesMax ? Value() : Value::of(std::move(text));
}

Value split_text(Operands in) {
  const std::string text = in[0].as_text();
  if (in[0].is_null() || text.size() > Function::kTextBytesMax) return {};
  const std::string strip = in.size() > 2 ? in[2].as_text() : " ";
  Value list{Value::Kind::kList};
  for (std::string_view piece : plain_words(text, in.size() > 1 ? in[1].as_text() : ",")) {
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
    return Value::of(std::string(text, std::strftime(text, sizeof text, form.c_str(), &time)));
  });
}

Value parsed_time(Operands in) {
  std::tm time{};
  if (strptime(in[0].as_text().c_str(), in[1].as_text().c_str(), &time) == nullptr) return {};
  return Value::of(static_cast<double>(timegm(&time)));
}

template <int std::tm::*kMember, int kAdded = 0>
Value time_member(Operands in) {
  return with_time(in[0], [](const std::tm& time) {
    return Value::of(static_cast<double>(time.*kMember + kAdded));
  });
}

template <int kSeconds>
Value rounded_time(Operands in) {
  return in[0].as_number() ? Value::of(std::floor(real(in[0]) / kSeconds) * kSeconds) : Value();
}

Value first_of_month(Operands in) {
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
    if (in.empty()) return {};
    const std::optional<geohash::Point> place = parse_place(in[0].text);
    if (!place && in.size() < 2) return {};
    point = place ? *place : geohash::Point{real(in[0]), real(in[1])};
    in = in.subspan(place ? 1 : 2);
  }
  return Value::of(std::round(geohash::distance_m(points[0], points[1]) * 100) / 100);
}

constexpr Function kAllFunctions[] = {
    {"+", 2, 2, [](Operands in) { return Value::of(real(in[0]) + real(in[1])); }},
    {"-", 2, 2, [](Operands in) { return Value::of(real(in[0]) - real(in[1])); }},
    {"*", 2, 2, [](Operands in) { return Value::of(real(in[0]) * real(in[1])); }},
    {"/", 2, 2, [](Operands in) { return Value::of(real(in[0]) / real(in[1])); }},
    {"%", 2, 2, [](Operands in) { return Value::of(std::fmod(real(in[0]), real(in[1]))); }},
    {"^", 2, 2, [](Operands in) { return Value::of(std::pow(real(in[0]), real(in[1]))); }},
    {"==", 2, 2, [](Operands in) { return truth(order_of(in) == 0); }},
    {"!=", 2, 2, [](Operands in) { return truth(order_of(in) != 0); }},
    {"<", 2, 2, [](Operands in) { return truth(are_ordered(in) && order_of(in) < 0); }},
    {"<=", 2, 2, [](Operands in) { return truth(are_ordered(in) && order_of(in) <= 0); }},
    {">", 2, 2, [](Operands in) { return truth(are_ordered(in) && order_of(in) > 0); }},
    {">=", 2, 2, [](Operands in) { return truth(are_ordered(in) && order_of(in) >= 0); }},
    {"&&", 2, 2, [](Operands in) { return truth(in[0].is_true() && in[1].is_true()); }},
    {"||", 2, 2, [](Operands in) { return truth(in[0].is_true() || in[1].is_true()); }},
    {"!", 1, 1, [](Operands in) { return truth(!in[0].is_true()); }},
    {"exists", 1, 1, [](Operands in) { return truth(!in[0].is_null()); }},
    {"case", 3, 3, [](Operands in) { return in[0].is_true() ? in[1] : in[2]; }},
    {"abs", 1, 1, [](Operands in) { return Value::of(std::abs(real(in[0]))); }},
    {"ceil", 1, 1, [](Operands in) { return Value::of(std::ceil(real(in[0]))); }},
    {"floor", 1, 1, [](Operands in) { return Value::of(std::floor(real(in[0]))); }},
    {"log", 1, 1, [](Operands in) { return Value::of(std::log(real(in[0]))); }},
    {"log2", 1, 1, [](Operands in) { return Value::of(std::log2(real(in[0]))); }},
    {"exp", 1, 1, [](Operands in) { return Value::of(std::exp(real(in[0]))); }},
    {"sqrt", 1, 1, [](Operands in) { return Value::of(std::sqrt(real(in[0]))); }},
    {"to_number", 1, 1,
     [](Operands in) { return in[0].as_number() ? Value::of(real(in[0])) : Value(); }},
    {"to_str", 1, 1, [](Operands in) { return Value::of(in[0].as_text()); }},
    {"upper", 1, 1,
     [](Operands in) {
       return in[0].is_null() ? Value() : Value::of(upper_case(in[0].as_text()));
     }},
    {"lower", 1, 1,
     [](Operands in) {
       return in[0].is_null() ? Value() : Value::of(lower_case(in[0].as_text()));
     }},
    {"strlen", 1, 1,
     [](Operands in) { return Value::of(static_cast<double>(in[0].as_text().size())); }},
    {"startswith", 2, 2,
     [](Operands in) { return truth(in[0].as_text().starts_with(in[1].as_text())); }},
    {"contains", 2, 2, occurrences},
    {"substr", 3, 3, substring},
    {"format", 1, 64, formatted},
    {"split", 1, 3, split_text},
    {"timefmt", 1, 2, time_text},
    {"parsetime", 2, 2, parsed_time},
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
