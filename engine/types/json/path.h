// SPDX-License-Identifier: Apache-2.0
//
// Paths: JSONPath (RFC 9535) as Redis reads it, and its legacy paths. path_search.h applies them.
//
// Beyond the RFC, names after a dot may have most punctuation, a dot may precede a bracket, `=~`
// searches for a pattern (regex.h), and any query may be compared: it is enough that one of its
// values passes, and `!=` holds if none is equal. A legacy path lacks the `$`, as in `.a.b`, `a[0]`
// and `.` for the root.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/types/shared/regex.h"

namespace dyno::json {

struct Expression;

struct Selector {
  enum class Form : uint8_t { kName, kAll, kIndex, kSlice, kFilter };

  Form form = Form::kAll;
  std::string name = {};
  std::optional<int64_t> start = {};  // Also the index.
  std::optional<int64_t> end = {};
  int64_t step = 1;
  std::shared_ptr<const Expression> filter = {};
};

struct Segment {
  bool descends = false;  // After `..`
  std::vector<Selector> selectors = {};
};

struct Expression {
  enum class Op : uint8_t {
    // Tests.
    kOr,
    kAnd,
    kNot,
    kEqual,
    kUnequal,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kSearch,
    kMatch,
    // Values. As a test, a query asks whether it finds anything.
    kLiteral,
    kFromRoot,
    kFromCurrent,
    kLength,
    kCount,
    kValue,
  };

  Op op = Op::kLiteral;
  std::vector<Expression> operands;
  std::vector<Segment> segments = {};  // Of a query.
  std::string literal = {};            // A packed value.
  std::optional<Regex> pattern = {};   // Of kSearch and kMatch, if it is a literal.
};

// Constant, so threads may share it.
class Path {
 public:
  static constexpr size_t kBytesMax = 64 << 10;
  // Filters, parentheses, negations and functions inside each other.
  static constexpr size_t kNestingMax = 32;

  // Nothing if the text is no path. `problem` then has the position, and what was expected there.
  [[nodiscard]] static std::optional<Path> parse(std::string_view text, std::string* problem);
  [[nodiscard]] static bool is_legacy_text(std::string_view text) {
    return text != "$" && !text.starts_with("$.") && !text.starts_with("$[");
  }

  [[nodiscard]] const std::vector<Segment>& segments() const { return segments_; }
  // As it was given; a legacy path in its form with `$`.
  [[nodiscard]] const std::string& text() const { return text_; }
  [[nodiscard]] bool is_legacy() const { return is_legacy_; }
  [[nodiscard]] bool is_root() const { return segments_.empty(); }
  // Each segment is one name or one index.
  [[nodiscard]] bool is_static() const { return is_static_; }

 private:
  std::string text_;
  std::vector<Segment> segments_;
  bool is_legacy_ = false;
  bool is_static_ = false;
};

}  // namespace dyno::json
