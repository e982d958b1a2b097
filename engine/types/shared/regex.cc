// SPDX-License-Identifier: Apache-2.0
#include "engine/types/shared/regex.h"

#include <algorithm>
#include <charconv>

#include "protocol/utf8.h"

namespace dyno {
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

// What the two syntaxes share.
class Regex::Compiler {
 public:
  Compiler(std::string_view text, Regex* out) : rest_(text), out_(*out), states_(out->states_) {}
  Compiler(const Compiler&) = delete;
  Compiler& operator=(const Compiler&) = delete;

 protected:
  static constexpr const char* kTooLarge = "more than 10000 states";

  ~Compiler() = default;

  // Adds an atom and its repetitions.
  virtual bool piece(size_t depth) = 0;
  [[nodiscard]] virtual bool ends_group(size_t depth) const = 0;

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

  bool alternatives(size_t depth) {
    if (depth > kGroupDepthMax) return fail("more than 32 groups inside each other");
    std::vector<size_t> jumps;
    while (true) {
      const size_t first = states_.size();
      while (!rest_.empty() && rest_[0] != '|' && !ends_group(depth)) {
        if (!piece(depth)) return false;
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

  // Adds \d, \w, \s or an opposite. False for another letter.
  static bool add_named_class(uint32_t letter, Set* set) {
    const uint32_t lower = letter | 32;
    const std::string_view bounds = lower == 'd'   ? "09"
                                    : lower == 'w' ? "09AZ__az"
                                    : lower == 's' ? "\t\r  "
                                                   : "";
    if (bounds.empty()) return false;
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

  bool count(size_t* out) {
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), *out);
    rest_.remove_prefix(static_cast<size_t>(end - rest_.data()));
    return error == std::errc() && *out <= kStatesMax;
  }

  // Takes * + or ?. False if there is none.
  bool take_repetition(size_t* least, size_t* most) {
    if (rest_.find_first_of("*+?") != 0) return false;
    *least = rest_[0] == '+' ? 1 : 0;
    *most = rest_[0] == '?' ? 1 : SIZE_MAX;
    rest_.remove_prefix(1);
    return true;
  }

  // Repeats the states from `begun` on.
  bool repeat(size_t begun, size_t least, size_t most) {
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
  Regex& out_;
  std::vector<State>& states_;
  const char* problem_ = nullptr;
};

class Regex::PathCompiler final : Compiler {
 public:
  using Compiler::Compiler;

  // Returns the problem, or null.
  const char* compile() {
    if (rest_.size() > kStatesMax) return kTooLarge;
    flags();
    if (alternatives(0) && !rest_.empty()) fail("an unmatched )");
    return problem_;
  }

 private:
  bool piece(size_t depth) override {
    const size_t begun = states_.size();
    return atom(depth) && repetition(begun);
  }
  [[nodiscard]] bool ends_group(size_t /*depth*/) const override { return rest_[0] == ')'; }

  void flags() {
    const size_t end = rest_.find_first_not_of("ism", 2);
    if (!rest_.starts_with("(?") || end == std::string_view::npos || rest_[end] != ')') return;
    const auto has = [&](char letter) { return rest_.find(letter) < end; };
    out_.ignores_case_ = has('i');
    dot_is_any_ = has('s');
    has_lines_ = has('m');
    rest_.remove_prefix(end + 1);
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
      if (control == std::string_view::npos) {
        return add_named_class(point, set) || fail("an unknown escape");
      }
      point = static_cast<uint8_t>("\n\r\t\f\v"[control]);
    }
    set->ranges.emplace_back(point, point);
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

  bool repetition(size_t begun) {
    size_t least = 0;
    size_t most = SIZE_MAX;
    if (take("{")) {
      const bool is_valid = count(&least) && (take(",") ? rest_.starts_with("}") || count(&most)
                                                        : (most = least, true));
      if (!is_valid || most < least || !take("}")) return fail("an invalid count");
    } else if (!take_repetition(&least, &most)) {
      return true;
    }
    return repeat(begun, least, most);
  }

  bool dot_is_any_ = false;
  bool has_lines_ = false;
};

// The problems are worded as in Redis.
class Regex::PosixCompiler final : Compiler {
 public:
  using Compiler::Compiler;

  // Returns the problem, or null.
  const char* compile() {
    if (take("(?i)")) out_.ignores_case_ = true;
    alternatives(0);
    return problem_;
  }

 private:
  static constexpr size_t kRepetitionsMax = 255;
  static constexpr const char* kUnclosedCount = "Missing '}'";
  static constexpr const char* kBadCount = "Invalid contents of {}";

  bool piece(size_t depth) override {
    if (take("\\Q")) return quotation();
    const size_t begun = states_.size();
    return atom(depth) && repetitions(begun);
  }
  [[nodiscard]] bool ends_group(size_t depth) const override {
    return depth > 0 && rest_[0] == ')';
  }

  uint32_t take_byte() {
    const auto byte = static_cast<uint8_t>(rest_[0]);
    rest_.remove_prefix(1);
    return byte;
  }
  bool add_byte(uint32_t byte) { return add(Set{{{byte, byte}}}); }

  bool quotation() {
    while (!rest_.empty() && !take("\\E")) {
      const size_t begun = states_.size();
      if (!add_byte(take_byte())) return false;
      if (take("\\E")) return repetitions(begun);
    }
    return true;
  }

  bool atom(size_t depth) {
    if (take("(")) {
      if (take("?") && !take(":")) return fail("Invalid regexp");
      return alternatives(depth + 1) && (take(")") || fail("Missing ')'"));
    }
    if (take("[")) return bracket();
    if (take(".")) return add(Set{{}, true});
    if (take("^")) return add(Op::kStart);
    if (take("$")) return add(Op::kEnd);
    if (take("\\")) return escape();
    // A repetition of nothing matches everywhere.
    return rest_.find_first_of("*+?{") == 0 || add_byte(take_byte());
  }

  bool escape() {
    if (rest_.empty()) return fail("Trailing backslash");
    if (take("b")) return add(Op::kBoundary);
    if (take("B")) return add(Op::kNoBoundary);
    if (take("<")) return add(Op::kWordStart);
    if (take(">")) return add(Op::kWordEnd);
    if (take("x")) return hexadecimal();
    const uint32_t byte = take_byte();
    if (byte >= '0' && byte <= '9') return fail(kBackReference.data());
    if (Set set; add_named_class(byte, &set)) return add(std::move(set));
    const size_t control = std::string_view("aefnrt").find(static_cast<char>(byte));
    if (control == std::string_view::npos) return add_byte(byte);
    return add_byte(static_cast<uint8_t>("\a\x1b\f\n\r\t"[control]));
  }

  bool hexadecimal() {
    const bool has_braces = take("{");
    const std::string_view digits = has_braces ? rest_ : rest_.substr(0, 2);
    uint32_t byte = 0;
    const char* end = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr;
    rest_.remove_prefix(static_cast<size_t>(end - digits.data()));
    return !has_braces || take("}") ? add_byte(byte) : fail(kUnclosedCount);
  }

  bool bracket() {
    Set set{{}, take("^")};
    do {
      if (rest_.empty()) return fail("Missing ']'");
      if (!bracket_item(&set)) return false;
    } while (!take("]"));
    return add(std::move(set));
  }

  bool bracket_item(Set* set) {
    if (rest_.size() > 2 && rest_[1] == '-' && rest_[2] != ']') {
      const uint32_t low = take_byte();
      take("-");
      const uint32_t high = take_byte();
      set->ranges.emplace_back(low, high);
      return low <= high || fail("Invalid character range");
    }
    if (take("[.") || take("[=")) return fail("Unknown collating element");
    if (take("[:")) return posix_class(set);
    const uint32_t byte = take_byte();
    set->ranges.emplace_back(byte, byte);
    return true;
  }

  bool posix_class(Set* set) {
    static constexpr std::pair<std::string_view, std::string_view> kClasses[] = {
        {"alnum:]", "09AZaz"}, {"alpha:]", "AZaz"},    {"blank:]", "\t\t  "},
        {"digit:]", "09"},     {"graph:]", "!~"},      {"lower:]", "az"},
        {"print:]", " ~"},     {"upper:]", "AZ"},      {"punct:]", "!/:@[`{~"},
        {"space:]", "\t\r  "}, {"xdigit:]", "09AFaf"}, {"cntrl:]", {"\0\x1f\x7f\x7f", 4}}};
    for (const auto& [name, bounds] : kClasses) {
      if (!take(name)) continue;
      for (size_t i = 0; i < bounds.size(); i += 2)
        set->ranges.emplace_back(bounds[i], bounds[i + 1]);
      return true;
    }
    return fail("Unknown character class name");
  }

  bool repetitions(size_t begun) {
    for (size_t least = 0, most = 0;;) {
      if (take("{")) {
        if (!counts(&least, &most)) return false;
      } else if (!take_repetition(&least, &most)) {
        return true;
      }
      if (rest_.find_first_of("*+") == 0) return fail("Invalid use of repetition operators");
      if (!repeat(begun, least, most)) return false;
    }
  }

  bool counts(size_t* least, size_t* most) {
    const auto take_count = [this](size_t otherwise) {
      size_t number = 0;
      if (rest_.find_first_of("0123456789") != 0) return otherwise;
      return count(&number) ? number : kStatesMax;
    };
    if (rest_.starts_with("}")) return fail(kBadCount);
    *least = take_count(0);
    *most = take(",") ? take_count(SIZE_MAX) : *least;
    if (*most < *least) return fail(kBadCount);
    if (*least > kRepetitionsMax || (*most > kRepetitionsMax && *most != SIZE_MAX)) {
      return fail("Maximum repetition in {} larger than 255");
    }
    return take("}") || fail(rest_.empty() ? kUnclosedCount : kBadCount);
  }
};

bool Regex::has(const Set& set, uint32_t point) const {
  const uint32_t other = ignores_case_ && is_ascii_letter(point) ? point ^ 32 : point;
  return set.is_inverted != std::ranges::any_of(set.ranges, [&](const auto& range) {
           return (point >= range.first && point <= range.second) ||
                  (other >= range.first && other <= range.second);
         });
}

// As if all assertions held.
void Regex::find_first_bytes() {
  std::bitset<256> first;
  std::vector<bool> is_seen(states_.size());
  for (std::vector<size_t> pending{0}; !pending.empty();) {
    const size_t number = pending.back();
    pending.pop_back();
    if (number == states_.size()) return;
    if (is_seen[number]) continue;
    is_seen[number] = true;
    const auto [op, argument] = states_[number];
    if (op == Op::kFork || op == Op::kJump) pending.push_back(number + argument);
    if (op != Op::kSet && op != Op::kJump) pending.push_back(number + 1);
    for (uint32_t byte = 0; op == Op::kSet && byte < first.size(); ++byte) {
      if (has(sets_[argument], byte)) first.set(byte);
    }
  }
  first_bytes_ = first;
}

class Regex::Search {
 public:
  Search(const Regex& pattern, std::string_view text, int64_t* work)
      : pattern_(pattern), text_(text), work_(*work) {
    seen_at_.assign(pattern.states_.size() + 1, SIZE_MAX);
    pending_.clear();
    work_ -= static_cast<int64_t>(seen_at_.size() / 8);
  }

  bool run(bool is_whole) {
    std::vector<int32_t>& waiting = room().waiting;
    for (std::string_view rest = text_; work_ >= 0;) {
      if (pattern_.first_bytes_ && pending_.empty() && !is_whole) {
        const auto& first = *pattern_.first_bytes_;
        while (!rest.empty() && !first[static_cast<uint8_t>(rest[0])]) rest.remove_prefix(1);
        if (rest.empty()) break;
      }
      const size_t at = text_.size() - rest.size();
      if (at == 0 || !is_whole) pending_.push_back(0);
      waiting.clear();
      follow(at, &waiting);
      if (seen_at_.back() == at && (!is_whole || rest.empty())) return true;
      if (rest.empty() || (is_whole && waiting.empty())) break;
      std::string_view byte = rest.substr(0, 1);
      const uint32_t point = take_point(pattern_.is_of_bytes_ ? &byte : &rest);
      if (pattern_.is_of_bytes_) rest.remove_prefix(1);
      for (int32_t state : waiting) {
        const Set& set = pattern_.sets_[pattern_.states_[state].argument];
        work_ -= static_cast<int64_t>(set.ranges.size() / 8);
        if (pattern_.has(set, point)) pending_.push_back(state + 1);
      }
    }
    return false;
  }

 private:
  // Kept between searches, of which a command may make millions.
  struct Room {
    std::vector<size_t> seen_at;
    std::vector<int32_t> pending;
    std::vector<int32_t> waiting;
  };
  static Room& room() {
    static thread_local Room kept;
    return kept;
  }

  [[nodiscard]] bool holds(const State& state, size_t at) const {
    const char before = at > 0 ? text_[at - 1] : '\0';
    const char after = at < text_.size() ? text_[at] : '\0';
    if (state.op == Op::kStart) return at == 0 || (state.argument != 0 && before == '\n');
    if (state.op == Op::kEnd) return at == text_.size() || (state.argument != 0 && after == '\n');
    if (state.op == Op::kWordStart) return !is_word_byte(before) && is_word_byte(after);
    if (state.op == Op::kWordEnd) return is_word_byte(before) && !is_word_byte(after);
    // For TRE, the ends of the text are always boundaries.
    if (pattern_.is_of_bytes_ && (at == 0 || at == text_.size())) return state.op == Op::kBoundary;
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

  const Regex& pattern_;
  std::string_view text_;
  int64_t& work_;
  std::vector<size_t>& seen_at_ = room().seen_at;
  std::vector<int32_t>& pending_ = room().pending;
};

std::optional<Regex> Regex::compile(std::string_view text, std::string* problem) {
  Regex pattern;
  const char* found = PathCompiler(text, &pattern).compile();
  if (found == nullptr) return pattern;
  *problem = found;
  return std::nullopt;
}

std::optional<Regex> Regex::compile_posix(std::string_view text, bool ignores_case,
                                          std::string* problem) {
  Regex pattern;
  pattern.ignores_case_ = ignores_case;
  pattern.is_of_bytes_ = true;
  if (const char* found = PosixCompiler(text, &pattern).compile()) {
    *problem = found;
    return std::nullopt;
  }
  pattern.find_first_bytes();
  return pattern;
}

bool Regex::matches(std::string_view text, bool is_whole, int64_t* work) const {
  return Search(*this, text, work).run(is_whole);
}

}  // namespace dyno
