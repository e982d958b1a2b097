// SPDX-License-Identifier: Apache-2.0
//
// Regular expressions. A search follows all alternatives at once (Thompson 1968), so its work is at
// most the product of the lengths of pattern and text.
//
// The syntax of JSON paths has | ( ) (?: ) * + ? {m,n} . ^ $ [ ] \b \B \A \z, the classes \d \w \s
// and their opposites, \n \r \t, escaped punctuation, and the flags (?i) (?s) (?m) at the start.
// Classes and the flag i know only ASCII.
//
// The other syntax is POSIX' extended one, for bytes. Of what the library TRE adds in Redis, it has
// (?: ) {,n} \b \B \< \> \d \w \s and their opposites, \xHH, \Q \E, and (?i) at the start.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno {

class Regex {
 public:
  // With all repetitions written out.
  static constexpr size_t kStatesMax = 10000;

  static constexpr std::string_view kBackReference = "Invalid back reference";

  // Nothing, with the reason in `problem`, if the text is no pattern or too large.
  [[nodiscard]] static std::optional<Regex> compile(std::string_view text, std::string* problem);
  [[nodiscard]] static std::optional<Regex> compile_posix(std::string_view text, bool ignores_case,
                                                          std::string* problem);

  // Whether a part of the text matches, or with `is_whole` all of it. Subtracts its steps from
  // `work`, and gives up once that is negative.
  [[nodiscard]] bool matches(std::string_view text, bool is_whole, int64_t* work) const;

 private:
  class Compiler;
  class PathCompiler;
  class PosixCompiler;
  class Search;

  enum class Op : uint8_t {
    kSet,
    kFork,
    kJump,
    kStart,
    kEnd,
    kBoundary,
    kNoBoundary,
    kWordStart,
    kWordEnd
  };
  struct State {
    Op op;
    // kSet: its number. kFork, kJump: the distance to the other state. kStart, kEnd: 1 for lines.
    int32_t argument = 0;
  };
  struct Set {
    std::vector<std::pair<uint32_t, uint32_t>> ranges;
    bool is_inverted = false;
  };

  [[nodiscard]] bool has(const Set& set, uint32_t point) const;
  void find_first_bytes();

  std::vector<State> states_;  // A match ends after the last.
  std::vector<Set> sets_;
  bool ignores_case_ = false;
  bool is_of_bytes_ = false;  // Else of UTF-8.
  // If it is of bytes, and no match is empty: those that one may begin with.
  std::optional<std::bitset<256>> first_bytes_;
};

}  // namespace dyno
