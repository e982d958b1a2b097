// SPDX-License-Identifier: Apache-2.0
#include "engine/script/script_keys.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/script/function_registry.h"
#include "engine/script/lua_interpreter.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// A name, a number, an operator, or a string with its quotes.
using Lexemes = std::span<const std::string_view>;

bool is_name_char(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
}

bool is_identifier(std::string_view lexeme) {
  return !lexeme.empty() && is_name_char(lexeme.front());
}

bool is_quoted(std::string_view lexeme) {
  return lexeme.size() >= 2 && (lexeme.front() == '"' || lexeme.front() == '\'');
}

// The size of the [==[long string]==] that the text begins with; 0 if it begins with none.
size_t long_string_size(std::string_view text) {
  const size_t open = text.starts_with('[') ? text.find_first_not_of('=', 1) : text.npos;
  if (open == text.npos || text[open] != '[') return 0;
  const std::string close = "]" + std::string(open - 1, '=') + "]";
  const size_t end = text.find(close, open);
  return end == text.npos ? text.size() : end + close.size();
}

size_t lexeme_size(std::string_view text) {
  size_t size = long_string_size(text);
  if (size != 0) return size;
  if (text.front() == '"' || text.front() == '\'') {
    for (size = 1; size < text.size() && text[size] != text.front();)
      size += text[size] == '\\' ? 2 : 1;
    return std::min(size + 1, text.size());
  }
  while (size < text.size() && is_name_char(text[size])) ++size;
  constexpr std::array<std::string_view, 5> kPairs = {"..", "==", "~=", "<=", ">="};
  return size != 0 ? size : contains(kPairs, text.substr(0, 2)) ? 2 : 1;
}

std::vector<std::string_view> lexemes_of(std::string_view text) {
  std::vector<std::string_view> all;
  while (!text.empty()) {
    size_t size = 1;
    if (text.starts_with("--") || text.starts_with("#!")) {
      size = long_string_size(text.substr(2));
      size = size != 0 ? size + 2 : std::min(text.find('\n'), text.size());
    } else if (std::isspace(static_cast<unsigned char>(text.front())) == 0) {
      size = lexeme_size(text);
      all.push_back(text.substr(0, size));
    }
    text.remove_prefix(size);
  }
  return all;
}

// Follows names through assignments, without regard to scopes: a name is as doubtful as the worst
// thing that is ever bound to it. ScriptKeys is ordered by that.
class Examiner {
 public:
  Examiner(std::string_view text, const CommandTable& commands)
      : commands_(commands), all_(lexemes_of(text)), concatenates_(contains(all_, "..")) {}

  ScriptKeys run() {
    // Each further pass follows a name into one more function.
    constexpr int kPassesMax = 8;
    bind_names(/*follows_calls=*/false);
    if (may_change_keys()) {
      for (const std::string_view name : {"KEYS", "keys"}) bind(name, ScriptKeys::kComputed);
      bind_names(/*follows_calls=*/false);
    }
    for (int pass = 0; pass < kPassesMax && !functions_.empty(); ++pass) {
      const auto before = names_;
      bind_names(/*follows_calls=*/true);
      if (names_ == before) break;
    }
    ScriptKeys worst = ScriptKeys::kDeclared;
    for (size_t i = 0; i < all_.size(); ++i) {
      const size_t size = callers_.contains(at(i)) && at(i + 1) == "(" ? 1 : caller_size(i);
      if (size != 0 && at(i + size) == "(") {
        const ScriptKeys use = examine_call(i + size);
        // The script would swallow the error by which a node learns that it needs locks.
        const bool hides_refusal = use == ScriptKeys::kComputed && at(i + size - 1) == "pcall";
        worst = std::max(worst, hides_refusal ? ScriptKeys::kUndeclared : use);
      } else if ((size != 0 && !aliases_.contains(i)) || (is_api(i) && at(i + 1) != ".") ||
                 at(i) == "_G" || at(i) == "load" || at(i) == "loadstring") {
        worst = std::max(worst, ScriptKeys::kOpaque);
      }
    }
    return worst == ScriptKeys::kOpaque && concatenates_ ? ScriptKeys::kComputed : worst;
  }

 private:
  // An expression, by its first lexeme and the one behind its last.
  struct Range {
    size_t begin;
    size_t end;
  };

  [[nodiscard]] std::string_view at(size_t i) const { return i < all_.size() ? all_[i] : ""; }
  [[nodiscard]] bool is_keys(size_t i) const { return at(i) == "KEYS" || at(i) == "keys"; }
  [[nodiscard]] bool is_api(size_t i) const { return at(i) == "redis" || at(i) == "server"; }
  [[nodiscard]] size_t caller_size(size_t i) const {
    return is_api(i) && at(i + 1) == "." && (at(i + 2) == "call" || at(i + 2) == "pcall") ? 3 : 0;
  }

  [[nodiscard]] size_t behind_bracket(size_t open) const {
    int depth = 0;
    for (size_t i = open; i < all_.size(); ++i) {
      if (at(i) == "(" || at(i) == "[" || at(i) == "{") ++depth;
      if ((at(i) == ")" || at(i) == "]" || at(i) == "}") && --depth == 0) return i + 1;
    }
    return all_.size();
  }

  // A list of expressions ends where two operands follow each other.
  [[nodiscard]] std::vector<Range> expressions(size_t i) const {
    std::vector<Range> list = {{i, i}};
    for (bool has_operand = false; i < all_.size(); list.back().end = i) {
      const std::string_view lexeme = at(i);
      const bool is_operator = lexeme == "and" || lexeme == "or" || lexeme == "not";
      if (lexeme == ")" || lexeme == "]" || lexeme == "}" || lexeme == ";") break;
      if (is_identifier(lexeme) && !is_operator && has_operand) break;
      const bool opens = lexeme == "(" || lexeme == "[" || lexeme == "{";
      has_operand = opens || (is_identifier(lexeme) && !is_operator) || lexeme.size() > 2 ||
                    is_quoted(lexeme);
      has_operand &= !is_operator;
      i = opens ? behind_bracket(i) : i + 1;
      if (lexeme == ",") list.push_back({i, i});
    }
    return list;
  }

  // Where the innermost bracket around the lexeme opens; all_.size() if there is none.
  [[nodiscard]] size_t bracket_around(size_t i) const {
    for (int depth = 0; i-- > 0;) {
      if (at(i) == ")" || at(i) == "]" || at(i) == "}") ++depth;
      if ((at(i) == "(" || at(i) == "[" || at(i) == "{") && depth-- == 0) return i;
    }
    return all_.size();
  }

  // Whether what ends before `end` is assigned to, alone or with others.
  [[nodiscard]] bool is_assigned(size_t end) const {
    while (at(end) == "," || at(end) == "." || at(end) == "[") {
      end = at(end) == "[" ? behind_bracket(end) : end + 2;
    }
    return at(end) == "=";
  }

  // Whether the function that begins at `i`, or is named there, is given to register_function().
  [[nodiscard]] bool is_registered(size_t i) const {
    return (at(i - 1) == "," && at(i - 4) == "register_function") ||
           (at(i - 1) == "=" && at(i - 2) == "callback");
  }

  // Whether a parameter gets the declared keys, or else what bind_arguments() sees.
  [[nodiscard]] bool is_known_parameter(size_t i, size_t open) const {
    const bool is_first = i == open + 1;
    if (at(open - 1) == "function" && is_registered(open - 1)) return is_first;
    const auto named = std::ranges::find(functions_, open, [](auto& each) { return each.second; });
    if (named == functions_.end()) return false;
    for (size_t use = 0; use < all_.size(); ++use) {
      if (at(use) != named->first) continue;
      const bool is_plain = at(use + 1) == "(" || (at(use + 1) == "=" && use + 3 == open);
      if (at(use - 1) == ":" || !(is_plain || (is_first && is_registered(use)))) return false;
    }
    return true;
  }

  // Whether KEYS, at this use of it, stays as it is, and gets no other name than `keys`.
  [[nodiscard]] bool keeps_keys(size_t i) const {
    if (at(i + 1) == "[") return !is_assigned(behind_bracket(i + 1));
    if (at(i - 1) == "#" || at(i + 1) == "=" || (at(i - 1) == "=" && is_keys(i - 2))) return true;
    const size_t open = bracket_around(i);
    if (at(open) != "(") return false;
    if (at(open - 1) == "function" || at(open - 2) == "function")
      return is_known_parameter(i, open);
    if (at(open - 1) == "unpack" || at(open - 1) == "ipairs" || at(open - 1) == "pairs")
      return true;
    const auto function = functions_.find(at(open - 1));
    if (function == functions_.end()) return false;
    if (function->second == open) return is_known_parameter(i, open);
    const std::vector<Range> given = expressions(open + 1);
    const auto place = std::ranges::find(given, i, &Range::begin) - given.begin();
    return is_keys(function->second + 1 + 2 * static_cast<size_t>(place));
  }

  [[nodiscard]] bool may_change_keys() const {
    for (size_t i = 0; i < all_.size(); ++i) {
      if (is_keys(i) && !keeps_keys(i)) return true;
    }
    return false;
  }

  [[nodiscard]] ScriptKeys use_of(Range range) const {
    const size_t i = range.begin;
    const bool is_whole = range.end > i + 1 && behind_bracket(i + 1) == range.end;
    if (is_whole && is_keys(i) && at(i + 1) == "[")
      return use_of_name(at(i), ScriptKeys::kDeclared);
    if (is_whole && at(i) == "unpack") {
      return is_keys(i + 2) ? use_of_name(at(i + 2), ScriptKeys::kDeclared)
                            : use_of_name(at(i + 2), ScriptKeys::kComputed);
    }
    return range.end == i + 1 ? use_of_name(at(i), ScriptKeys::kComputed) : ScriptKeys::kComputed;
  }

  [[nodiscard]] ScriptKeys use_of_name(std::string_view name, ScriptKeys unbound) const {
    const auto found = names_.find(name);
    return found == names_.end() ? unbound : found->second;
  }

  void bind(std::string_view name, ScriptKeys use) {
    ScriptKeys& known = names_.try_emplace(name, use).first->second;
    known = std::max(known, use);
  }

  void bind_names(bool follows_calls) {
    for (size_t i = 0; i < all_.size(); ++i) {
      if (at(i) == "=") bind_assignment(i);
      if (at(i) == "for") bind_loop(i);
      if (at(i) == "function") bind_parameters(i);
      if (follows_calls && at(i + 1) == "(") bind_arguments(i);
    }
  }

  void bind_assignment(size_t equals) {
    size_t first = equals - 1;
    if (equals == 0 || !is_identifier(at(first))) return;
    while (first >= 2 && at(first - 1) == "," && is_identifier(at(first - 2))) first -= 2;
    const std::vector<Range> values = expressions(equals + 1);
    for (size_t i = first, n = 0; i < equals; i += 2, ++n) {
      const Range value = values[std::min(n, values.size() - 1)];
      if (value.end - value.begin == 3 && caller_size(value.begin) != 0) {
        callers_.insert(at(i));
        aliases_.insert(value.begin);
      }
      const bool is_all_keys = is_keys(i) && value.end == value.begin + 1 && is_keys(value.begin);
      if (!is_all_keys) bind(at(i), use_of(value));
    }
  }

  void bind_loop(size_t i) {
    size_t in = i + 2;
    while (at(in) == ",") in += 2;
    if (at(in) != "in") return;
    const bool walks_keys = at(in + 1).ends_with("pairs") && is_keys(in + 3) && at(in + 4) == ")";
    for (size_t name = i + 1; name < in; name += 2) {
      bind(at(name), walks_keys && name == i + 3 ? use_of_name(at(in + 3), ScriptKeys::kDeclared)
                                                 : ScriptKeys::kComputed);
    }
  }

  void bind_parameters(size_t keyword) {
    size_t i = keyword;
    while (i < all_.size() && at(i) != "(") ++i;
    if (i > keyword + 1) {
      functions_[at(i - 1)] = i;
    } else if (keyword >= 2 && at(keyword - 1) == "=") {
      functions_[at(keyword - 2)] = i;
    }
    for (++i; i < all_.size() && at(i) != ")"; ++i) {
      if (is_identifier(at(i)) && !is_keys(i)) bind(at(i), ScriptKeys::kOpaque);
    }
  }

  void bind_arguments(size_t name) {
    const auto function = functions_.find(at(name));
    if (function == functions_.end() || function->second == name + 1) return;
    size_t parameter = function->second + 1;
    for (const Range& value : expressions(name + 2)) {
      if (value.begin == value.end || !is_identifier(at(parameter))) return;
      const bool is_all_keys = value.end == value.begin + 1 && is_keys(value.begin);
      bind(at(parameter),
           is_all_keys ? use_of_name(at(value.begin), ScriptKeys::kDeclared) : use_of(value));
      if (at(parameter + 1) != ",") return;
      parameter += 2;
    }
  }

  [[nodiscard]] ScriptKeys examine_call(size_t open) const {
    const std::vector<Range> given = expressions(open + 1);
    std::vector<std::string_view> args;
    for (const Range& range : given) {
      const std::string_view only = range.end == range.begin + 1 ? at(range.begin) : "?";
      args.push_back(is_quoted(only) ? only.substr(1, only.size() - 2) : only);
    }
    const CommandSpec* spec = is_quoted(at(open + 1)) ? commands_.find(args) : nullptr;
    if (spec == nullptr) {
      return std::max(ScriptKeys::kOpaque, use_of(given[std::min<size_t>(1, given.size() - 1)]));
    }
    if ((spec->flags & (kLocksAll | kLocksItself)) != 0) return ScriptKeys::kWide;
    // Its patterns may be in variables.
    const bool has_patterns = spec->name.starts_with("SORT") && args.size() > 3;
    if (has_patterns && (spec->locks_all(args) || concatenates_)) return ScriptKeys::kWide;
    const bool spreads = at(given.back().begin) == "unpack";
    args.resize(std::max(args.size(), static_cast<size_t>(std::abs(spec->arity))), "?");
    if (spec->follows_links != nullptr && spec->follows_links(args)) return ScriptKeys::kUndeclared;
    std::vector<int> indexes;
    if (!CommandTable::key_indexes(*spec, args, &indexes)) return ScriptKeys::kOpaque;
    ScriptKeys worst = ScriptKeys::kDeclared;
    if (spreads && spec->keys.last < 0) worst = use_of(given.back());
    for (const int index : indexes) {
      const size_t n = std::min(static_cast<size_t>(index), given.size() - 1);
      worst = std::max(worst, use_of(given[n]));
    }
    return worst;
  }

  const CommandTable& commands_;
  const std::vector<std::string_view> all_;
  const bool concatenates_;
  std::map<std::string_view, ScriptKeys> names_;
  std::map<std::string_view, size_t> functions_;  // Where their parameter lists open.
  std::set<std::string_view> callers_;            // Other names of redis.call,
  std::set<size_t> aliases_;                      // and where they are given.
};

}  // namespace

ScriptKeys examine_script(std::string_view text, const CommandTable& commands) {
  return Examiner(text, commands).run();
}

std::shared_ptr<const Script> script_of(const CommandSpec& spec, Args args,
                                        const CommandTable& commands) {
  constexpr size_t kShaBytes = 40;
  std::shared_ptr<const Script> script;
  FunctionSet::Library library;
  if (spec.name.starts_with("FCALL")) {
    library = function_registry().current()->library_of(args[1]);
    if (library != nullptr) script = library->find(args[1]);
  } else {
    LuaInterpreter& lua = LuaInterpreter::of_thread();
    std::string told_later;
    const LuaInterpreter::Compiled* compiled = !spec.name.starts_with("EVALSHA")
                                                   ? lua.learn(args[1], &told_later)
                                               : args[1].size() == kShaBytes ? lua.find(args[1])
                                                                             : nullptr;
    if (compiled != nullptr) script = compiled->script;
  }
  ScriptKeys unexamined = ScriptKeys::kUnexamined;
  if (script == nullptr || script->keys_used.load() != unexamined) return script;
  const ScriptKeys use =
      examine_script(library != nullptr ? library->code : script->text, commands);
  // It may be another function of the library that looks at all keys.
  const bool is_unsure =
      library != nullptr && library->functions.size() > 1 && use == ScriptKeys::kWide;
  script->keys_used.compare_exchange_strong(unexamined, is_unsure ? ScriptKeys::kComputed : use);
  return script;
}

bool keeps_to_keys(const Script& script, bool is_tagged) {
  const ScriptKeys use = script.keys_used.load();
  return use == ScriptKeys::kDeclared || use == ScriptKeys::kOpaqueSeen ||
         (use == ScriptKeys::kComputedSeen && is_tagged);
}

void note_run(const Script& script, bool has_left_keys, bool was_wide) {
  ScriptKeys use = script.keys_used.load();
  const ScriptKeys seen = was_wide                       ? ScriptKeys::kWide
                          : has_left_keys                ? ScriptKeys::kUndeclared
                          : use == ScriptKeys::kOpaque   ? ScriptKeys::kOpaqueSeen
                          : use == ScriptKeys::kComputed ? ScriptKeys::kComputedSeen
                                                         : use;
  while (use < seen && !script.keys_used.compare_exchange_weak(use, seen)) {
  }
}

void note_script_error(std::string_view reply) {
  constexpr std::string_view kBeforeName = " script: ";
  const size_t before = reply.rfind(kBeforeName);
  if (!reply.starts_with("-ERR Script attempted to access") || before == reply.npos) return;
  std::string_view name = reply.substr(before + kBeforeName.size());
  name = name.substr(0, name.find(','));
  std::shared_ptr<const Script> script = script_library().find(name);
  const FunctionSet::Library library = function_registry().current()->library_of(name);
  if (script == nullptr && library != nullptr) script = library->find(name);
  if (script != nullptr) note_run(*script, true, reply.find("looks at all") != reply.npos);
}

}  // namespace dyno
