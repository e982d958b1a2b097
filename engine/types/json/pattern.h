// SPDX-License-Identifier: Apache-2.0
//
// The regular expressions of paths. A search follows all alternatives at once (Thompson 1968), so
// its work is at most the product of the lengths of pattern and text.
//
// The syntax has | ( ) (?: ) * + ? {m,n} . ^ $ [ ] \b \B \A \z, the classes \d \w \s and their
// opposites, \n \r \t, escaped punctuation, and the flags (?i) (?s) (?m) at the start. Classes and
// the flag i know only ASCII.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno::json {

class Pattern {
 public:
  // With all repetitions written out.
  static constexpr size_t kStatesMax = 10000;

  // Nothing, with the reason in `problem`, if the text is no pattern or too large.
  [[nodiscard]] static std::optional<Pattern> compile(std::string_view text, std::string* problem);

  // Whether a part of the text matches, or with `is_whole` all of it. Subtracts its steps from
  // `work`, and gives up once that is negative.
  [[nodiscard]] bool matches(std::string_view text, bool is_whole, int64_t* work) const;

 private:
  class Compiler;
  class Search;

  enum class Op : uint8_t { kSet, kFork, kJump, kStart, kEnd, kBoundary, kNoBoundary };
  struct State {
    Op op;
    // kSet: its number. kFork, kJump: the distance to the other state. kStart, kEnd: 1 for lines.
    int32_t argument = 0;
  };
  struct Set {
    std::vector<std::pair<uint32_t, uint32_t>> ranges;
    bool is_inverted = false;
  };

  std::vector<State> states_;  // A match ends after the last.
  std::vector<Set> sets_;
  bool ignores_case_ = false;
};

}  // namespace dyno::json
