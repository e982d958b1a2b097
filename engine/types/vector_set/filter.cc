// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/filter.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "engine/json/text_reader.h"

namespace dyno::vector_set {

// clang-format off
enum class Filter::Code : uint8_t {
  kConstant, kMember, kOpen, kClose, kNot, kPower, kTimes, kOver, kRemainder, kPlus, kMinus, kLess,
  kAtMost, kGreater, kAtLeast, kEqual, kUnequal, kIn, kAnd, kOr,
};
// clang-format on

namespace {

using Code = Filter::Code;
using Value = Filter::Value;
using Kind = Value::Kind;

struct Operator {
  std::string_view text;
  Code code;
  int precedence;
};

// One that begins with another comes before it.
constexpr Operator kOperators[] = {
    {"(", Code::kOpen, -1},  {")", Code::kClose, 0},    {"!=", Code::kUnequal, 2},
    {"!", Code::kNot, 6},    {"not", Code::kNot, 6},    {"**", Code::kPower, 5},
    {"*", Code::kTimes, 4},  {"/", Code::kOver, 4},     {"%", Code::kRemainder, 4},
    {"+", Code::kPlus, 3},   {"-", Code::kMinus, 3},    {"<=", Code::kAtMost, 2},
    {"<", Code::kLess, 2},   {">=", Code::kAtLeast, 2}, {">", Code::kGreater, 2},
    {"==", Code::kEqual, 2}, {"in", Code::kIn, 2},      {"and", Code::kAnd, 1},
    {"&&", Code::kAnd, 1},   {"or", Code::kOr, 0},      {"||", Code::kOr, 0}};

bool is_digit(char byte) {
  return byte >= '0' && byte <= '9';
}

bool is_letter(char byte) {
  return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
}

bool is_of_name(char byte) {
  return is_letter(byte) || is_digit(byte) || byte == '_' || byte == '-';
}

bool is_of_operator(char byte) {
  return is_letter(byte) || std::string_view("+-*%/!()<>=|&").find(byte) != std::string_view::npos;
}

// By C's rules, which are wider than those for the arguments of commands.
std::optional<double> number_in(std::string_view text) {
  constexpr size_t kBytesMax = 255;
  if (text.size() > kBytesMax) return std::nullopt;
  const std::string copy(text);
  char* end = nullptr;
  const double number = std::strtod(copy.c_str(), &end);
  return *end == '\0' ? std::optional(number) : std::nullopt;
}

// False for an object.
bool read_value(json::Packed packed, Value* value) {
  switch (packed.kind()) {
    case json::Kind::kNumber:
      *value = {.number = packed.number().as_double()};
      return true;
    case json::Kind::kBoolean:
      *value = {.number = packed.boolean() ? 1.0 : 0.0};
      return true;
    case json::Kind::kString:
      *value = {.kind = Kind::kText, .text = packed.text()};
      return true;
    case json::Kind::kNull:
      *value = {.kind = Kind::kNull};
      return true;
    case json::Kind::kArray:
      *value = {.kind = Kind::kList, .list = packed};
      return true;
    case json::Kind::kObject:
      break;
  }
  return false;
}

double as_number(const Value& value) {
  return value.kind == Kind::kText ? number_in(value.text).value_or(0) : value.number;
}

bool is_true(const Value& value) {
  return value.kind == Kind::kList || value.number != 0 || !value.text.empty();
}

bool are_equal(const Value& a, const Value& b) {
  if (a.kind == Kind::kText && b.kind == Kind::kText) return a.text == b.text;
  if (a.kind == Kind::kNull || b.kind == Kind::kNull) return a.kind == b.kind;
  return as_number(a) == as_number(b);
}

bool is_in(const Value& a, const Value& b) {
  if (a.kind == Kind::kText && b.kind == Kind::kText) {
    return b.text.find(a.text) != std::string_view::npos;
  }
  if (b.kind != Kind::kList) return false;
  Value item;
  for (json::Packed::Items items(b.list); items.left() > 0;) {
    if (read_value(items.next(), &item) && are_equal(a, item)) return true;
  }
  return false;
}

bool holds(Code code, const Value& a, const Value& b) {
  switch (code) {
    case Code::kLess:
      return as_number(a) < as_number(b);
    case Code::kAtMost:
      return as_number(a) <= as_number(b);
    case Code::kGreater:
      return as_number(a) > as_number(b);
    case Code::kAtLeast:
      return as_number(a) >= as_number(b);
    case Code::kEqual:
      return are_equal(a, b);
    case Code::kUnequal:
      return !are_equal(a, b);
    case Code::kIn:
      return is_in(a, b);
    case Code::kAnd:
      return is_true(a) && is_true(b);
    default:
      return is_true(a) || is_true(b);
  }
}

double apply(Code code, const Value& a, const Value& b) {
  switch (code) {
    case Code::kPower:
      return std::pow(as_number(a), as_number(b));
    case Code::kTimes:
      return as_number(a) * as_number(b);
    case Code::kOver:
      return as_number(a) / as_number(b);
    case Code::kRemainder:
      return std::fmod(as_number(a), as_number(b));
    case Code::kPlus:
      return as_number(a) + as_number(b);
    case Code::kMinus:
      return as_number(a) - as_number(b);
    default:
      return holds(code, a, b) ? 1 : 0;
  }
}

}  // namespace

// The shunting-yard algorithm, which needs no recursion.
class Filter::Compiler {
 public:
  Compiler(Filter& filter, std::string_view text) : filter_(filter), text_(text), rest_(text) {}

  // As in Redis, only a wrong token has a place. A wrong order is that of the whole text.
  std::optional<std::string_view> run() {
    // A step takes some fifty times the bytes of its text.
    constexpr size_t kTokensMax = 1 << 16;
    for (size_t tokens = 0; skip_blanks(); ++tokens) {
      if (tokens == kTokensMax || !take_token()) return rest_.empty() ? text_ : rest_;
    }
    flush(0);
    if (!is_in_order_ || expects_operand_ || !pending_.empty()) return text_;
    filter_.stack_.resize(operands_);
    return std::nullopt;
  }

 private:
  // False at the end.
  bool skip_blanks() {
    take_while([](char byte) { return byte == ' ' || (byte >= '\t' && byte <= '\r'); });
    return !rest_.empty();
  }
  template <class Test>
  std::string_view take_while(const Test& test) {
    const std::string_view taken(rest_.begin(), std::ranges::find_if_not(rest_, test));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  bool take(std::string_view expected) {
    if (!rest_.starts_with(expected)) return false;
    rest_.remove_prefix(expected.size());
    return true;
  }
  [[nodiscard]] bool is_at_text() const { return rest_[0] == '"' || rest_[0] == '\''; }

  bool take_token() {
    const char second = rest_.size() > 1 ? rest_[1] : ' ';
    if (is_digit(rest_[0]) || (expects_operand_ && rest_[0] == '-' && is_digit(second))) {
      const std::optional<double> number = take_number();
      return number && add_operand(Code::kConstant, {.number = *number});
    }
    if (is_at_text()) {
      std::string& text = filter_.bytes_.emplace_back();
      return take_text(&text) && add_operand(Code::kConstant, {.kind = Kind::kText, .text = text});
    }
    if (is_of_name(second) && take(".")) {
      const std::string& name = filter_.bytes_.emplace_back(take_while(is_of_name));
      return add_operand(Code::kMember, {.text = name});
    }
    if (take("[")) return take_list();
    if (take("null")) return add_operand(Code::kConstant, {.kind = Kind::kNull});
    for (const Operator& each : kOperators) {
      if (take(each.text)) return add_operator(each);
    }
    take_while(is_of_operator);
    return false;
  }

  std::optional<double> take_number() {
    char before = 'e';
    return number_in(take_while([&before](char byte) {
      const bool is_sign = (byte == '-' || byte == '+') && (before | 0x20) == 'e';
      before = byte;
      return is_sign || is_digit(byte) || byte == '.' || byte == 'e' || byte == 'E';
    }));
  }

  // Its escapes are those of JSON. Before any other byte, a backslash is dropped.
  bool take_text(std::string* text) {
    const char quote = rest_[0];
    for (rest_.remove_prefix(1); !rest_.empty();) {
      if (take({&quote, 1})) return true;
      if (take("\\")) {
        std::string_view after = rest_;
        if (json::take_escape(&after, text) == nullptr) {
          rest_ = after;
          continue;
        }
        if (rest_.empty()) break;
      }
      text->push_back(rest_[0]);
      rest_.remove_prefix(1);
    }
    return false;
  }

  bool take_item(json::Builder* list) {
    if (is_at_text()) {
      std::string text;
      if (!take_text(&text)) return false;
      list->add_string(text);
      return true;
    }
    if (!is_digit(rest_[0]) && rest_[0] != '-') return false;
    const std::optional<double> number = take_number();
    if (number) list->add(json::Scalar(json::Number::of(*number)));
    return number.has_value();
  }

  bool take_list() {
    json::Builder list;
    const size_t opened = list.open(json::Kind::kArray);
    size_t count = 0;
    for (; !skip_blanks() || !take("]"); ++count) {
      if (rest_.empty() || !take_item(&list) || !skip_blanks()) return false;
      if (!take(",") && rest_[0] != ']') return false;
    }
    list.close(opened, count);
    const json::Packed packed(filter_.bytes_.emplace_back(list.bytes()));
    return add_operand(Code::kConstant, {.kind = Kind::kList, .list = packed});
  }

  bool add_operand(Code code, const Value& value) {
    is_in_order_ &= expects_operand_;
    expects_operand_ = false;
    ++operands_;
    filter_.steps_.push_back({code, value});
    return true;
  }

  bool add_operator(const Operator& added) {
    const bool is_prefix = added.code == Code::kOpen || added.code == Code::kNot;
    is_in_order_ &= expects_operand_ == is_prefix;
    expects_operand_ = added.code != Code::kClose;
    // Powers bind to the right.
    if (!is_prefix) flush(added.precedence + (added.code == Code::kPower ? 1 : 0));
    if (added.code != Code::kClose) {
      pending_.push_back(&added);
    } else if (pending_.empty()) {
      is_in_order_ = false;
    } else {
      pending_.pop_back();
    }
    return true;
  }

  // Emits the pending operators that bind at least so tightly. A parenthesis never does.
  void flush(int precedence) {
    for (; !pending_.empty() && pending_.back()->precedence >= precedence; pending_.pop_back()) {
      filter_.steps_.push_back({pending_.back()->code, {}});
    }
  }

  Filter& filter_;
  const std::string_view text_;
  std::string_view rest_;
  std::vector<const Operator*> pending_;
  size_t operands_ = 0;
  bool expects_operand_ = true;
  bool is_in_order_ = true;
};

std::optional<std::string_view> Filter::compile(std::string_view text) {
  return Compiler(*this, text).run();
}

bool Filter::passes(json::Packed attributes) const {
  Value* end = stack_.data();
  for (const Step& step : steps_) {
    if (step.code == Code::kConstant) {
      *end++ = step.value;
    } else if (step.code == Code::kMember) {
      const json::Packed member = attributes ? attributes.member(step.value.text) : json::Packed();
      if (!member || !read_value(member, end++)) return false;
    } else if (step.code == Code::kNot) {
      end[-1] = {.number = is_true(end[-1]) ? 0.0 : 1.0};
    } else {
      --end;
      end[-1] = {.number = apply(step.code, end[-1], *end)};
    }
  }
  return is_true(stack_.front());
}

}  // namespace dyno::vector_set
