// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/path.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "engine/json/text_reader.h"
#include "protocol/utf8.h"

namespace dyno::json {
namespace {

using Op = Expression::Op;

// Longer signs come before those that they begin with.
constexpr std::pair<std::string_view, Op> kComparisons[] = {
    {"==", Op::kEqual},          {"!=", Op::kUnequal}, {"<=", Op::kLessOrEqual}, {"<", Op::kLess},
    {">=", Op::kGreaterOrEqual}, {">", Op::kGreater},  {"=~", Op::kSearch}};
constexpr std::pair<std::string_view, Op> kPathFunctions[] = {{"length(", Op::kLength},
                                                              {"count(", Op::kCount},
                                                              {"value(", Op::kValue},
                                                              {"match(", Op::kMatch},
                                                              {"search(", Op::kSearch}};
// Each may have thousands of states.
constexpr size_t kPatternsMax = 64;

bool is_query(const Expression& expression) {
  return expression.op == Op::kFromRoot || expression.op == Op::kFromCurrent;
}

bool is_test(const Expression& expression) {
  return expression.op < Op::kLiteral;
}

class PathParser {
 public:
  // REQUIRES: the text begins with `$`.
  explicit PathParser(std::string_view text) : text_(text), rest_(text.substr(1)) {}

  bool parse(std::vector<Segment>* out) {
    if (!is_utf8()) return expect("UTF-8");
    return segments(out) && (rest_.empty() || expect("'.', '..', '[' or the end"));
  }
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  bool expect(std::string_view expected) {
    problem_ = "Error occurred on position " + std::to_string(text_.size() - rest_.size() + 1) +
               " of the path, expected " + std::string(expected);
    return false;
  }
  bool is_utf8() {
    while (!rest_.empty() && utf8_length(rest_) != 0) rest_.remove_prefix(utf8_length(rest_));
    return rest_.empty() && (rest_ = text_.substr(1), true);
  }
  void skip_blanks() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
  }
  bool take(std::string_view sign) {
    skip_blanks();
    return rest_.starts_with(sign) && (rest_.remove_prefix(sign.size()), true);
  }
  bool is_at(std::string_view any) {
    skip_blanks();
    return !rest_.empty() && any.find(rest_[0]) != std::string_view::npos;
  }

  bool segments(std::vector<Segment>* out) {
    while (is_at(".[")) {
      Segment& segment = out->emplace_back();
      segment.descends = take("..");
      if (!segment.descends) take(".");
      if (!take("[")) {
        if (!short_selector(&segment.selectors.emplace_back())) return false;
        continue;
      }
      do {
        if (!selector(&segment.selectors.emplace_back())) return false;
      } while (take(","));
      if (!take("]")) return expect("',' or ']'");
    }
    return true;
  }

  bool short_selector(Selector* out) {
    if (take("*")) return true;
    const size_t size = std::min(rest_.find_first_of(" \t\r\n.[](),=<>!&|*?'\"\\"), rest_.size());
    if (size == 0) return expect("a name, '*' or '['");
    *out = {Selector::Form::kName, std::string(rest_.substr(0, size))};
    rest_.remove_prefix(size);
    return true;
  }

  bool selector(Selector* out) {
    if (take("*")) return true;
    if (take("?")) {
      const auto filter = std::make_shared<Expression>();
      *out = {.form = Selector::Form::kFilter, .filter = filter};
      return chain(Op::kOr, filter.get());
    }
    if (is_at("'\"")) {
      out->form = Selector::Form::kName;
      return quoted(&out->name);
    }
    if (!integer(&out->start)) return false;
    out->form = take(":") ? Selector::Form::kSlice : Selector::Form::kIndex;
    if (out->form == Selector::Form::kIndex) {
      return out->start || expect("a quoted name, an index, a slice, '*' or '?'");
    }
    std::optional<int64_t> step;
    if (!integer(&out->end) || (take(":") && !integer(&step))) return false;
    out->step = step.value_or(1);
    return true;
  }

  // Leaves `out` empty if no number follows.
  bool integer(std::optional<int64_t>* out) {
    if (!is_at("-0123456789")) return true;
    const auto [end, error] =
        std::from_chars(rest_.data(), rest_.data() + rest_.size(), out->emplace());
    if (error != std::errc()) return expect("an integer of at most 64 bits");
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return true;
  }

  bool quoted(std::string* out) {
    const char quote = rest_[0];
    rest_.remove_prefix(1);
    while (!rest_.empty()) {
      const char byte = rest_[0];
      rest_.remove_prefix(1);
      if (byte == quote) return true;
      if (byte != '\\') {
        out->push_back(byte);
      } else if (rest_.starts_with('\'')) {
        out->push_back('\'');
        rest_.remove_prefix(1);
      } else if (take_escape(&rest_, out) != nullptr) {
        return expect("a quote, a backslash or an escape of JSON");
      }
    }
    return expect("a closing quote");
  }

  template <class Parse>
  bool nested(const Parse& parse_inner) {
    if (depth_ == Path::kNestingMax) return expect("at most 32 levels of nesting");
    ++depth_;
    const bool is_parsed = parse_inner();
    --depth_;
    return is_parsed;
  }

  // Tests that are joined by || or &&.
  bool chain(Op op, Expression* out) {
    out->op = op;
    do {
      Expression* next = &out->operands.emplace_back();
      if (!(op == Op::kOr ? nested([&] { return chain(Op::kAnd, next); }) : test(next)))
        return false;
    } while (take(op == Op::kOr ? "||" : "&&"));
    if (out->operands.size() == 1) {
      Expression only = std::move(out->operands[0]);
      *out = std::move(only);
    }
    return true;
  }

  bool test(Expression* out) {
    if (take("!")) {
      out->op = Op::kNot;
      return nested([&] { return test(&out->operands.emplace_back()); });
    }
    if (take("(")) return chain(Op::kOr, out) && (take(")") || expect("'&&', '||' or ')'"));
    Expression left;
    if (!term(&left)) return false;
    for (const auto& [sign, op] : kComparisons) {
      if (is_test(left) || !take(sign)) continue;
      out->op = op;
      out->operands.push_back(std::move(left));
      return operand(out) && (op != Op::kSearch || compile_pattern(out));
    }
    if (!is_test(left) && !is_query(left) && left.op != Op::kLiteral) return expect("a comparison");
    *out = std::move(left);
    return true;
  }

  // Adds a term that has a value.
  bool operand(Expression* out) {
    Expression& added = out->operands.emplace_back();
    return term(&added) && (!is_test(added) || expect("a value in place of the test before"));
  }

  bool term(Expression* out) {
    if (is_at("$@")) {
      out->op = rest_[0] == '$' ? Op::kFromRoot : Op::kFromCurrent;
      rest_.remove_prefix(1);
      return segments(&out->segments);
    }
    for (const auto& [name, op] : kPathFunctions) {
      if (!take(name)) continue;
      out->op = op;
      return nested([&] { return arguments(out); });
    }
    return literal(out);
  }

  bool arguments(Expression* out) {
    if (!operand(out)) return false;
    if (is_test(*out)) {
      if (!take(",")) return expect("','");
      if (!operand(out) || !compile_pattern(out)) return false;
    } else if (out->op != Op::kLength && !is_query(out->operands[0])) {
      return expect("a query as the argument");
    }
    return take(")") || expect("')'");
  }

  bool literal(Expression* out) {
    Builder value;
    if (is_at("'\"")) {
      std::string text;
      if (!quoted(&text)) return false;
      value.add_string(text);
    } else {
      const std::string_view word =
          rest_.substr(0, rest_.find_first_not_of("+-.0123456789Eaeflnrstu"));
      if (!read_text(word, &value).empty()) {
        return expect("'@', '$', a string, a number, true, false, null or a function");
      }
      rest_.remove_prefix(word.size());
    }
    out->literal = value.bytes();
    return true;
  }

  bool compile_pattern(Expression* out) {
    const Expression& given = out->operands[1];
    if (given.op != Op::kLiteral || Packed(given.literal).kind() != Kind::kString) return true;
    if (++pattern_count_ > kPatternsMax) return expect("at most 64 patterns");
    std::string problem;
    out->pattern = Regex::compile(Packed(given.literal).text(), &problem);
    return out->pattern || expect("a regular expression, but the one before has " + problem);
  }

  std::string_view text_;
  std::string_view rest_;
  size_t depth_ = 0;
  size_t pattern_count_ = 0;
  std::string problem_;
};

}  // namespace

std::optional<Path> Path::parse(std::string_view text, std::string* problem) {
  if (text.size() > kBytesMax) {
    *problem = "ERR the path is longer than 65536 bytes";
    return std::nullopt;
  }
  Path path;
  path.is_legacy_ = is_legacy_text(text);
  if (path.is_legacy_) path.text_ = text.starts_with('.') ? "$" : "$.";
  if (text != ".") path.text_ += text;
  PathParser parser(path.text_);
  if (!parser.parse(&path.segments_)) {
    *problem = parser.problem();
    return std::nullopt;
  }
  path.is_static_ = std::ranges::all_of(path.segments_, [](const Segment& segment) {
    const Selector::Form form = segment.selectors[0].form;
    return !segment.descends && segment.selectors.size() == 1 &&
           (form == Selector::Form::kName || form == Selector::Form::kIndex);
  });
  return path;
}

}  // namespace dyno::json
