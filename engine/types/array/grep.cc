// SPDX-License-Identifier: Apache-2.0
//
// ARGREP: the elements of a range that meet any or all of some predicates.
#include <algorithm>
#include <cstring>
#include <vector>

#include "engine/types/array/array.h"
#include "engine/types/shared/regex.h"
#include "protocol/glob.h"
#include "protocol/words.h"

namespace dyno::array {
namespace {

constexpr size_t kPredicatesMax = 250;
constexpr size_t kRegexBytesMax = 2048;

enum class Test : uint8_t { kExact, kMatch, kGlob, kRegex };
constexpr std::string_view kTestNames[] = {"EXACT", "MATCH", "GLOB", "RE"};

struct Predicate {
  Test test;
  std::string pattern;  // Of kMatch: in lower case, if case is ignored.
  std::optional<Regex> regex = {};
};

// In linear time, which std::string_view::find() does not promise.
bool has_part(std::string_view text, std::string_view part) {
  constexpr size_t kShortBytes = 64;
  if (text.size() <= kShortBytes) return text.find(part) != text.npos;
  return memmem(text.data(), text.size(), part.data(), part.size()) != nullptr;
}

class Query {
 public:
  explicit Query(Context& context) : c_(context) {}

  // False after an error.
  [[nodiscard]] bool read() {
    for (size_t at = 4; at < c_.args.size(); ++at) {
      if (!read_option(&at)) return false;
    }
    if (predicates_.empty()) return fail(errors::kSyntax);
    return std::ranges::all_of(predicates_, [this](Predicate& each) { return prepare(&each); });
  }

  void run(const Cells& cells, Span span) {
    const size_t begun = c_.reply.begin();
    int64_t found = 0;
    cells.scan(span, [&](uint64_t index, Cell cell) {
      Cell::Buffer buffer;
      if (!holds_for(cell.view(&buffer))) return true;
      has_values_ ? reply_index_and_cell(c_.reply, index, cell) : reply_index(c_.reply, index);
      return ++found < limit_;
    });
    c_.reply.finish_array(begun, static_cast<size_t>(found));
  }

 private:
  bool fail(std::string_view error) {
    c_.error(error);
    return false;
  }

  // Leaves `at` at its last word.
  bool read_option(size_t* at) {
    const std::string_view word = c_.args[*at];
    if (is_word(word, "WITHVALUES")) {
      has_values_ = true;
    } else if (is_word(word, "NOCASE")) {
      ignores_case_ = true;
    } else if (is_word(word, "AND") || is_word(word, "OR")) {
      needs_all_ = is_word(word, "AND");
    } else if (++*at == c_.args.size()) {
      return fail(errors::kSyntax);
    } else {
      return is_word(word, "LIMIT") ? read_limit(c_, c_.args[*at], &limit_)
                                    : add_predicate(word, c_.args[*at]);
    }
    return true;
  }

  bool add_predicate(std::string_view word, std::string_view pattern) {
    const auto* name =
        std::ranges::find_if(kTestNames, [word](auto each) { return is_word(word, each); });
    if (name == std::end(kTestNames)) return fail(errors::kSyntax);
    if (predicates_.size() == kPredicatesMax)
      return fail("ERR too many predicates, maximum is 250");
    const auto test = static_cast<Test>(name - kTestNames);
    if (test == Test::kRegex && pattern.size() > kRegexBytesMax) {
      return fail("ERR regular expression is too long, maximum is 2048 bytes");
    }
    predicates_.push_back({test, std::string(pattern)});
    return true;
  }

  bool prepare(Predicate* predicate) {
    std::string& pattern = predicate->pattern;
    if (predicate->test == Test::kMatch && ignores_case_) pattern = to_lower(pattern);
    if (predicate->test != Test::kRegex) return true;
    if (pattern.empty()) return fail("ERR regular expression is empty");
    std::string problem;
    predicate->regex = Regex::compile_posix(pattern, ignores_case_, &problem);
    if (predicate->regex) return true;
    return fail(problem == Regex::kBackReference
                    ? "ERR regular expression backreferences are not supported"
                    : "ERR invalid regular expression: " + problem);
  }

  bool holds_for(std::string_view text) {
    for (const Predicate& predicate : predicates_) {
      if (holds(predicate, text) != needs_all_) return !needs_all_;
    }
    return needs_all_;
  }

  bool holds(const Predicate& predicate, std::string_view text) {
    if (predicate.regex) {
      int64_t work = INT64_MAX;
      return predicate.regex->matches(text, /*is_whole=*/false, &work);
    }
    const std::string_view pattern = predicate.pattern;
    if (predicate.test == Test::kGlob) {
      // In Redis, not even a star matches an empty element.
      return text.empty() ? pattern.empty() : glob_match(pattern, text, ignores_case_);
    }
    if (predicate.test == Test::kExact)
      return ignores_case_ ? is_word(text, pattern) : text == pattern;
    if (!ignores_case_) return has_part(text, pattern);
    lowered_ = text;
    for (char& letter : lowered_) {
      letter = static_cast<char>(letter >= 'A' && letter <= 'Z' ? letter + ('a' - 'A') : letter);
    }
    return has_part(lowered_, pattern);
  }

  Context& c_;
  std::vector<Predicate> predicates_;
  int64_t limit_ = INT64_MAX;
  bool needs_all_ = false;
  bool has_values_ = false;
  bool ignores_case_ = false;
  std::string lowered_;
};

}  // namespace

void grep(Context& c) {
  const auto read_bound = [&c](std::string_view text, uint64_t* index) {
    return text == "-" || text == "+" || read_index(c, text, index);
  };
  Span span{0, 0};
  Query query(c);
  if (!read_bound(c.args[2], &span.from) || !read_bound(c.args[3], &span.to) || !query.read()) {
    return;
  }
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  if (c.args[2] == "+") span.from = cells->end() - 1;
  if (c.args[3] == "+") span.to = cells->end() - 1;
  query.run(*cells, span);
}

}  // namespace dyno::array
