// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/expression.h"

#include <array>
#include <cctype>

#include "engine/search/schema/query_reader.h"

namespace dyno::search {
namespace {

// From the loosest to the tightest. Of two signs that begin alike, the longer comes first.
constexpr std::string_view kSignsByLevel[] = {"||", "&&", "== != <= >= < >", "+ -", "* / %", "^"};

// A backslash before a letter or a digit stays.
std::string text_of_literal(std::string_view quoted) {
  std::string text;
  for (size_t i = 0; i < quoted.size(); ++i) {
    const auto next = static_cast<unsigned char>(i + 1 < quoted.size() ? quoted[i + 1] : 0);
    if (quoted[i] == '\\' && (std::ispunct(next) != 0 || std::isspace(next) != 0)) ++i;
    text += quoted[i];
  }
  return text;
}

class ExpressionParser {
 public:
  ExpressionParser(std::string_view text, const Parameters& parameters,
                   std::vector<std::string>* properties)
      : in_(text), parameters_(parameters), properties_(*properties) {}

  Expression parse(std::string* error) {
    Expression whole = binary(0);
    if (!in_.is_at_end()) in_.expect("an operator");
    *error = in_.error();
    return whole;
  }

 private:
  static Expression call(std::string_view sign, Expression left, Expression right) {
    Expression made{find_function(sign)};
    made.operands.push_back(std::move(left));
    made.operands.push_back(std::move(right));
    return made;
  }

  std::string_view take_sign(size_t level) {
    for (const std::string_view sign : plain_words(kSignsByLevel[level])) {
      if (in_.take(sign)) return sign;
    }
    return {};
  }

  Expression binary(size_t level) {
    if (level == std::size(kSignsByLevel)) return operand();
    Expression left = binary(level + 1);
    for (std::string_view sign; !(sign = take_sign(level)).empty();) {
      left = call(sign, std::move(left), binary(sign == "^" ? level : level + 1));
    }
    return left;
  }

  Expression operand() {
    constexpr size_t kNestingMax = 64;
    if (++terms_ > Expression::kTermsMax) in_.expect("at most 512 terms");
    if (depth_ == kNestingMax) in_.expect("at most 64 levels of nesting");
    if (!in_.error().empty()) return {};
    ++depth_;
    Expression made = bare_operand();
    --depth_;
    return made;
  }

  Expression bare_operand() {
    if (in_.take("-")) return call("-", {.literal = Value::of(0.0)}, operand());
    if (in_.take("+")) return operand();
    if (in_.take("!")) return {find_function("!"), {operand()}};
    if (in_.take("(")) {
      Expression inner = binary(0);
      in_.require(")");
      return inner;
    }
    if (in_.sees("\"") || in_.sees("'")) {
      return {.literal = Value::of(text_of_literal(in_.quoted()))};
    }
    if (in_.take("@")) {
      properties_.push_back(in_.word(".$"));
      if (properties_.back().empty()) in_.expect("a property");
      return {.property = properties_.back()};
    }
    if (!in_.take("$")) return number_or_call();
    const std::string name = in_.word();
    const auto found = parameters_.find(name);
    if (found == parameters_.end()) {
      in_.fail("No such parameter " + cited(name));
    } else if (found->second.size() > 64 << 10) {
      in_.expect("a parameter of at most 64 KiB");
    } else {
      return {.literal = Value::of(std::string(found->second))};
    }
    return {};
  }

  Expression number_or_call() {
    const size_t offset = in_.offset();
    std::string name = to_lower(in_.word("."));
    if (name.ends_with('e') && parse_double(name + "0")) {
      for (const std::string_view sign : {"-", "+"}) {
        if (in_.take_adjacent(sign)) name.append(sign).append(in_.word());
      }
    }
    if (const auto number = parse_double(name)) return {.literal = Value::of(*number)};
    if (name == "null") return {};
    Expression made{find_function(name)};
    if (made.function == nullptr) {
      in_.return_to(offset);
      in_.expect("a value, a property or a function");
      return {};
    }
    in_.require("(");
    do {
      made.operands.push_back(binary(0));
    } while (in_.take(","));
    if (made.operands.size() < made.function->least || made.operands.size() > made.function->most) {
      in_.expect("from " + std::to_string(made.function->least) + " to " +
                 std::to_string(made.function->most) + " arguments of " + name);
    }
    in_.require(")");
    return made;
  }

  QueryReader in_;
  const Parameters& parameters_;
  std::vector<std::string>& properties_;
  size_t terms_ = 0;
  size_t depth_ = 0;
};

}  // namespace

Expression Expression::parse(std::string_view text, const Parameters& parameters,
                             std::vector<std::string>* properties, std::string* error) {
  return ExpressionParser(text, parameters, properties).parse(error);
}

Value Expression::evaluate(const Record& record, Missing missing) const {
  using Form = Function::Form;
  if (function == nullptr) {
    if (property.empty()) return literal;
    if (const Value* value = record.find(property)) return *value;
    return Value::error(
        "Could not find the value for a parameter name, consider using EXISTS if applicable for " +
        property);
  }
  const Form form = function->form;
  const bool forgives = form == Form::kExists ||
                        (missing == Missing::kFalse && form != Form::kPlain && form != Form::kCase);
  std::vector<Value> values;
  values.reserve(operands.size());
  for (size_t i = 0; i < operands.size(); ++i) {
    if (form == Form::kCase && i != 0 && values.front().is_true() != (i == 1)) continue;
    const Expression& operand = operands[i];
    const bool is_forgiven =
        forgives && !operand.property.empty() && record.find(operand.property) == nullptr;
    if (is_forgiven && form == Form::kComparison) return Value::of(0.0);
    values.push_back(is_forgiven ? Value() : operand.evaluate(record, missing));
    if (values.back().is_error()) return values.back();
    if (form == (values.back().is_true() ? Form::kOr : Form::kAnd)) break;
  }
  Value result = function->call(values);
  if (result.is_error() && result.text.starts_with("Invalid type")) {
    result.text += " in " + std::string(function->name);
  }
  return result;
}

}  // namespace dyno::search
