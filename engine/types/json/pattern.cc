// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/pattern.h"

#include <algorithm>
#include <charconv>

#include "protocol/utf8.h"

namespace dyno::json {
namespace {

constexpr uint32_t kPointMax = 0x10ffff;
constexpr size_t kGroupDepthMax = 32;

uint32_t take_point(std::string_view* text) {
  const size_t length = std::max<size_t>(utf8_length(*text), 1);
  uint32_t point = static_cast<uint8_t>((*text)[0]) & (length == 1 ? 0xffu : 0x7fu >> length);
  for (size_t i = 1; i < length; ++i) point = point << 6 | ((*text)[i] & 0x3f);
  text->remove_prefix(length);
  return point;
}

bool is_ascii_letter(uint32_t point) {
  return (point | 32) >= 'a' && (point | 32) <= 'z';
}

bool is_word_byte(char byte) {
  return is_ascii_letter(static_cast<uint8_t>(byte)) || (byte >= '0' && byte <= '9') || byte == '_';
}

}  // namespace

class Pattern::Compiler {
 public:
  Compiler(std::string_view text, Pattern* out) : rest_(text), out_(*out), states_(out->states_) {}

  // Returns the problem, or null.
  const char* compile() {
    if (rest_.size() > kStatesMax) return kTooLarge;
    flags();
    if (alternatives(0) && !rest_.empty()) fail("an unmatched )");
    return problem_;
  }

 private:
  static constexpr const char* kTooLarge = "more than 10000 states";

  bool fail(const char* problem) {
    problem_ = problem;
    return false;
  }
  bool take(std::string_view expected) {
    return rest_.starts_with(expected) && (rest_.remove_prefix(expected.size()), true);
  }
  bool add(Op op, int32_t argument = 0) {
    states_.push_back({op, argument});
    return states_.size() <= kStatesMax || fail(kTooLarge);
  }
  bool add(Set set) {
    out_.sets_.push_back(std::move(set));
    return add(Op::kSet, static_cast<int32_t>(out_.sets_.size() - 1));
  }
  [[nodiscard]] int32_t since(size_t state) const {
    return static_cast<int32_t>(states_.size() - state);
  }

  void flags() {
    const size_t end = rest_.find_first_not_of("ism", 2);
    if (!rest_.starts_with("(?") || end == std::string_view::npos || rest_[end] != ')') return;
    const auto has = [&](char letter) { return rest_.find(letter) < end; };
    out_.ignores_case_ = has('i');
    dot_is_any_ = has('s');
    has_lines_ = has('m');
    rest_.remove_prefix(end + 1);
  }

  bool alternatives(size_t depth) {
    if (depth > kGroupDepthMax) return fail("more than 32 groups inside each other");
    std::vector<size_t> jumps;
    while (true) {
      const size_t first = states_.size();
      while (!rest_.empty() && rest_[0] != '|' && rest_[0] != ')') {
        const size_t begun = states_.size();
        if (!atom(depth) || !repetition(begun)) return false;
      }
      if (!take("|")) break;
      states_.insert(states_.begin() + static_cast<ptrdiff_t>(first),
                     {Op::kFork, since(first) + 2});
      jumps.push_back(states_.size());
      if (!add(Op::kJump)) return false;
    }
    for (size_t jump : jumps) states_[jump].argument = since(jump);
    return true;
  }

  bool atom(size_t depth) {
    if (take("(")) {
      if (take("?") && !take(":")) return fail("a kind of group other than ( and (?:");
      return alternatives(depth + 1) && (take(")") || fail("an unclosed group"));
    }
    if (take("[")) return bracket();
    if (take(".")) return add(dot_is_any_ ? Set{{}, true} : Set{{{'\n', '\n'}}, true});
    if (take("^")) return add(Op::kStart, has_lines_ ? 1 : 0);
    if (take("$")) return add(Op::kEnd, has_lines_ ? 1 : 0);
    if (take("\\A")) return add(Op::kStart);
    if (take("\\z")) return add(Op::kEnd);
    if (take("\\b")) return add(Op::kBoundary);
    if (take("\\B")) return add(Op::kNoBoundary);
    if (rest_.find_first_of("*+?{") == 0) return fail("a repetition of nothing");
    Set set;
    return item(&set) && add(std::move(set));
  }

  // Adds a character or a class.
  bool item(Set* set) {
    const bool is_escaped = take("\\");
    if (rest_.empty()) return fail("an unexpected end");
    uint32_t point = take_point(&rest_);
    if (is_escaped && point < 128 && is_word_byte(static_cast<char>(point))) {
      const size_t control = std::string_view("nrtfv").find(static_cast<char>(point));
      if (control == std::string_view::npos) return named_class(point, set);
      point = static_cast<uint8_t>("\n\r\t\f\v"[control]);
    }
    set->ranges.emplace_back(point, point);
    return true;
  }

  bool named_class(uint32_t letter, Set* set) {
    const uint32_t lower = letter | 32;
    const std::string_view bounds = lower == 'd'   ? "09"
                                    : lower == 'w' ? "09AZ__az"
                                    : lower == 's' ? "\t\r  "
                                                   : "";
    if (bounds.empty()) return fail("an unknown escape");
    uint32_t next = 0;
    for (size_t i = 0; i < bounds.size(); i += 2) {
      const auto low = static_cast<uint32_t>(bounds[i]);
      const auto high = static_cast<uint32_t>(bounds[i + 1]);
      set->ranges.push_back(letter == lower ? std::pair(low, high) : std::pair(next, low - 1));
      next = high + 1;
    }
    if (letter != lower) set->ranges.emplace_back(next, kPointMax);
    return true;
  }

  bool bracket() {
    Set set{{}, take("^")};
    do {
      if (rest_.starts_with("[")) return fail("a class inside a class");
      if (!item(&set)) return false;
      if (rest_.starts_with("-]") || !take("-")) continue;
      Set high;
      if (!item(&high)) return false;
      auto& low = set.ranges.back();
      const auto [from, to] = high.ranges.back();
      if (low.first != low.second || from != to || to < low.first) return fail("an invalid range");
      low.second = to;
    } while (!take("]"));
    return add(std::move(set));
  }

  bool count(size_t* out) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), *out);
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return error == std::errc() && *out <= kStatesMax;
  }

  // Repeats the states from `begun` on.
  bool repetition(size_t begun) {
    size_t least = 0;
    size_t most = SIZE_MAX;
    if (take("{")) {
      const bool is_valid = count(&least) && (take(",") ? rest_.starts_with("}") || count(&most)
                                                        : (most = least, true));
      if (!is_valid || most < least || !take("}")) return fail("an invalid count");
    } else if (take("+")) {
      least = 1;
    } else if (take("?")) {
      most = 1;
    } else if (!take("*")) {
      return true;
    }
    take("?");  // Laziness does not change whether there is a match.
    const std::vector<State> body(states_.begin() + static_cast<ptrdiff_t>(begun), states_.end());
    const auto size = static_cast<int32_t>(body.size());
    const bool loops = most == SIZE_MAX;
    states_.resize(begun);
    for (size_t i = 0; size > 0 && i < (loops ? std::max<size_t>(least, 1) : most); ++i) {
      if (i >= least && !add(Op::kFork, size + (loops ? 2 : 1))) return false;
      states_.insert(states_.end(), body.begin(), body.end());
      if (states_.size() > kStatesMax) return fail(kTooLarge);
    }
    return !loops || add(Op::kFork, -size);
  }

  std::string_view rest_;
  Pattern& out_;
  std::vector<State>& states_;
  bool dot_is_any_ = false;
  bool has_lines_ = false;
  const char* problem_ = nullptr;
};

class Pattern::Search {
 public:
  Search(const Pattern& pattern, std::string_view text, int64_t* work)
      : pattern_(pattern),
        text_(text),
        work_(*work),
        seen_at_(pattern.states_.size() + 1, SIZE_MAX) {
    work_ -= static_cast<int64_t>(seen_at_.size() / 8);
  }

  bool run(bool is_whole) {
    std::vector<int32_t> waiting;
    for (std::string_view rest = text_; work_ >= 0;) {
      const size_t at = text_.size() - rest.size();
      if (at == 0 || !is_whole) pending_.push_back(0);
      waiting.clear();
      follow(at, &waiting);
      if (seen_at_.back() == at && (!is_whole || rest.empty())) return true;
      if (rest.empty() || (is_whole && waiting.empty())) break;
      const uint32_t point = take_point(&rest);
      for (int32_t state : waiting) {
        if (has(pattern_.sets_[pattern_.states_[state].argument], point)) {
          pending_.push_back(state + 1);
        }
      }
    }
    return false;
  }

 private:
  bool has(const Set& set, uint32_t point) {
    const uint32_t other = pattern_.ignores_case_ && is_ascii_letter(point) ? point ^ 32 : point;
    work_ -= static_cast<int64_t>(set.ranges.size() / 8);
    return set.is_inverted != std::ranges::any_of(set.ranges, [&](const auto& range) {
             return (point >= range.first && point <= range.second) ||
                    (other >= range.first && other <= range.second);
           });
  }

  [[nodiscard]] bool holds(const State& state, size_t at) const {
    const char before = at > 0 ? text_[at - 1] : '\0';
    const char after = at < text_.size() ? text_[at] : '\0';
    if (state.op == Op::kStart) return at == 0 || (state.argument != 0 && before == '\n');
    if (state.op == Op::kEnd) return at == text_.size() || (state.argument != 0 && after == '\n');
    return (is_word_byte(before) != is_word_byte(after)) == (state.op == Op::kBoundary);
  }

  // Goes on from the pending states to those that wait for a character.
  void follow(size_t at, std::vector<int32_t>* waiting) {
    while (!pending_.empty()) {
      const int32_t number = pending_.back();
      pending_.pop_back();
      --work_;
      if (std::exchange(seen_at_[number], at) == at) continue;
      if (static_cast<size_t>(number) == pattern_.states_.size()) continue;
      const State& state = pattern_.states_[number];
      if (state.op == Op::kSet) {
        waiting->push_back(number);
      } else if (state.op == Op::kFork || state.op == Op::kJump) {
        pending_.push_back(number + state.argument);
        if (state.op == Op::kFork) pending_.push_back(number + 1);
      } else if (holds(state, at)) {
        pending_.push_back(number + 1);
      }
    }
  }

  const Pattern& pattern_;
  std::string_view text_;
  int64_t& work_;
  std::vector<size_t> seen_at_;
  std::vector<int32_t> pending_;
};

std::optional<Pattern> Pattern::compile(std::string_view text, std::string* problem) {
  Pattern pattern;
  const char* found = Compiler(text, &pattern).compile();
  if (found == nullptr) return pattern;
  *problem = found;
  return std::nullopt;
}

bool Pattern::matches(std::string_view text, bool is_whole, int64_t* work) const {
  return Search(*this, text, work).run(is_whole);
}

}  // namespace dyno::json
