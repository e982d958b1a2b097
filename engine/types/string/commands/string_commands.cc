// SPDX-License-Identifier: Apache-2.0
//
// The string commands: SET and its variants, counters, ranges. LCS has its own file.
#include <algorithm>
#include <climits>
#include <cmath>

#include "engine/execution/command.h"
#include "engine/execution/deadline.h"
#include "engine/keyspace/value.h"
#include "engine/types/string/commands/increx.h"
#include "engine/types/string/commands/value_condition.h"
#include "engine/types/string/string.h"
#include "protocol/extended.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr DeadlineChange kKeepDeadline{DeadlineChange::Kind::kKeep};
constexpr DeadlineChange kWithoutDeadline{DeadlineChange::Kind::kNone};

void reply_string(Context& c, Key& key) {
  if (!key.exists()) return c.reply.null();
  if (key.entry()->is_number()) return c.reply.bulk_int(key.entry()->number());
  c.reply.bulk(key.entry()->text());
}

void get(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (key.allows(Type::kString)) reply_string(c, key);
}

// The options of SET and MSETEX, checked before anything is changed.
struct SetOptions {
  bool nx = false;
  bool xx = false;
  bool get = false;
  bool keep = false;
  std::optional<TimeUnit> unit;
  std::string_view time;
  int64_t at_ms = 0;  // With a unit.
  std::optional<ValueCondition> condition;
  std::string_view operand;
};

// As in Redis, a time may be repeated in the same unit; the last one counts.
bool may_follow(const std::optional<TimeUnit>& before, TimeUnit unit) {
  return !before || *before == unit;
}

// So may a condition. Redis accepts NX and XX after one, but not before.
bool may_follow(const SetOptions& before, ValueCondition condition) {
  return !before.nx && !before.xx && before.condition.value_or(condition) == condition;
}

// Reads from args[first] on. Those that read the old value are only for SET, not `for_many` keys.
bool read_set_options(Context& c, size_t first, bool for_many, SetOptions* options) {
  for (size_t i = first; i < c.args.size(); ++i) {
    std::string_view word = c.args[i];
    auto unit = time_option(word);
    if (is_word(word, "NX") && !options->xx) {
      options->nx = true;
    } else if (is_word(word, "XX") && !options->nx) {
      options->xx = true;
    } else if (is_word(word, "GET") && !for_many) {
      options->get = true;
    } else if (is_word(word, "KEEPTTL") && !options->unit) {
      options->keep = true;
    } else if (unit && !options->keep && may_follow(options->unit, *unit) &&
               i + 1 < c.args.size()) {
      options->unit = unit;
      options->time = c.args[++i];
    } else if (const auto condition = ValueCondition::named(word);
               condition && !for_many && may_follow(*options, *condition) &&
               i + 1 < c.args.size()) {
      options->condition = condition;
      options->operand = c.args[++i];
    } else {
      c.error(errors::kSyntax);
      return false;
    }
  }
  if (!options->unit) return true;
  const auto at_ms = read_deadline(c, options->time, *options->unit, /*positive=*/true);
  options->at_ms = at_ms.value_or(0);
  return at_ms.has_value();
}

// Nothing after an error reply. The key is missing or a string.
std::optional<bool> test_value(Key& key, ValueCondition condition, std::string_view operand) {
  if (!key.exists()) return !condition.wants_equal;
  if (const std::string_view error = condition.error_for(operand); !error.empty()) {
    key.context().error(error);
    return std::nullopt;
  }
  String::Buffer buffer;
  return condition.holds(String(key).view(&buffer), operand);
}

// A deadline that has already passed deletes the key at once.
void assign_until(Key& key, std::string_view bytes, int64_t at_ms) {
  if (at_ms <= key.context().now_ms) {
    key.exists() ? key.erase() : key.tell(events::kNew);
  } else {
    String(key).assign(bytes, {DeadlineChange::Kind::kAt, at_ms});
  }
  key.changed();
  key.tell(events::kExpire);
  if (!key.exists()) key.tell(events::kExpired);
}

void assign_with(Key& key, std::string_view bytes, const SetOptions& options) {
  if (options.unit) return assign_until(key, bytes, options.at_ms);
  String(key).assign(bytes, options.keep ? kKeepDeadline : kWithoutDeadline);
  key.changed();
}

void set(Context& c) {
  if (c.args.size() == 3) [[likely]] {
    Key key(c, c.args[1], Key::Use::kWrite);
    String(key).assign(c.args[2], kWithoutDeadline);
    key.changed();
    return c.reply.ok();
  }
  SetOptions options;
  if (!read_set_options(c, 3, /*for_many=*/false, &options)) return;
  Key key(c, c.args[1], options.get ? Key::Use::kRead : Key::Use::kWrite);
  if ((options.get || options.condition) && !key.allows(Type::kString)) return;
  bool may_set = key.exists() ? !options.nx : !options.xx;
  if (may_set && options.condition) {
    const std::optional<bool> holds = test_value(key, *options.condition, options.operand);
    if (!holds) return;
    may_set = *holds;
  }
  if (options.get) reply_string(c, key);
  if (may_set) assign_with(key, c.args[2], options);
  if (!options.get) may_set ? c.reply.ok() : c.reply.null();
}

// Whether SET has neither GET nor a condition on the old value, which may then stay on disk.
bool reads_nothing_old(Args args) {
  return args.size() == 3 || std::none_of(args.begin() + 3, args.end(), [](std::string_view word) {
           return is_word(word, "GET") || ValueCondition::named(word);
         });
}

void setnx(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (key.exists()) return c.reply.integer(0);
  String(key).assign(c.args[2], kWithoutDeadline);
  key.changed();
  c.reply.integer(1);
}

void set_with_time(Context& c, TimeUnit unit) {
  auto at_ms = read_deadline(c, c.args[2], unit, /*positive=*/true);
  if (!at_ms) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  assign_until(key, c.args[3], *at_ms);
  c.reply.ok();
}

void setex(Context& c) {
  set_with_time(c, {true, false});
}
void psetex(Context& c) {
  set_with_time(c, {false, false});
}

void getset(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kString)) return;
  reply_string(c, key);
  String(key).assign(c.args[2], kWithoutDeadline);
  key.changed();
}

void getdel(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kString)) return;
  reply_string(c, key);
  if (!key.exists()) return;
  key.erase();
  key.changed();
}

void delete_and_count(Key& key, bool is_wanted) {
  const bool deletes = is_wanted && key.exists();
  if (deletes) {
    key.erase();
    key.changed(events::kDel);
  }
  key.context().reply.integer(deletes ? 1 : 0);
}

bool has_no_condition(Args args) {
  return args.size() != 4;
}

void delex(Context& c) {
  if (c.args.size() == 2) {
    Key key(c, c.args[1], Key::Use::kWrite);
    return delete_and_count(key, true);
  }
  if (c.args.size() != 4) return c.error("ERR wrong number of arguments for 'delex' command");
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.exists()) return c.reply.integer(0);
  if (!key.is(Type::kString)) {
    return c.error("ERR Key should be of string type if conditions are specified");
  }
  const std::optional<ValueCondition> condition = ValueCondition::named(c.args[2]);
  if (!condition) return c.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  if (const auto holds = test_value(key, *condition, c.args[3])) delete_and_count(key, *holds);
}

void delifeq(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kString)) return;
  String::Buffer buffer;
  delete_and_count(key, String(key).view(&buffer) == c.args[2]);
}

void digest_command(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kString)) return;
  String::Buffer buffer;
  key.exists() ? c.reply.bulk(value_digest(String(key).view(&buffer))) : c.reply.null();
}

void getex(Context& c) {
  bool persist = false;
  std::optional<TimeUnit> unit;
  std::string_view time;
  for (size_t i = 2; i < c.args.size(); ++i) {
    auto option = time_option(c.args[i]);
    if (is_word(c.args[i], "PERSIST") && !unit) {
      persist = true;
    } else if (option && !persist && may_follow(unit, *option) && i + 1 < c.args.size()) {
      unit = option;
      time = c.args[++i];
    } else {
      return c.error(errors::kSyntax);
    }
  }
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.exists()) return c.reply.null();
  if (!key.allows(Type::kString)) return;
  int64_t at_ms = 0;
  if (unit) {
    auto read = read_deadline(c, time, *unit, /*positive=*/true);
    if (!read) return;
    at_ms = *read;
  }
  reply_string(c, key);
  if (unit && at_ms <= c.now_ms) {
    key.erase();
    key.changed(events::kDel);
  } else if (unit) {
    key.set_deadline(at_ms);
    key.changed(events::kExpire);
  } else if (persist && key.deadline() >= 0) {
    key.set_deadline(-1);
    key.changed(events::kPersist);
  }
}

void mget(Context& c) {
  c.reply.array(c.args.size() - 1);
  for (std::string_view name : c.args.subspan(1)) {
    Key key(c, name, Key::Use::kRead);
    key.is(Type::kString) ? reply_string(c, key) : c.reply.null();
  }
}

void assign_pairs(Context& c) {
  for (size_t i = 1; i + 1 < c.args.size(); i += 2) {
    Key key(c, c.args[i], Key::Use::kWrite);
    String(key).assign(c.args[i + 1], kWithoutDeadline);
    key.changed();
  }
}

bool pairs_complete(Context& c) {
  if (c.args.size() % 2 == 1) return true;
  c.error("ERR wrong number of arguments for '" + to_lower(c.spec->name) + "' command");
  return false;
}

void mset(Context& c) {
  if (!pairs_complete(c)) return;
  assign_pairs(c);
  c.reply.ok();
}

void msetnx(Context& c) {
  if (!pairs_complete(c)) return;
  for (size_t i = 1; i < c.args.size(); i += 2) {
    if (Key(c, c.args[i], Key::Use::kWrite).exists()) return c.reply.integer(0);
  }
  assign_pairs(c);
  c.reply.integer(1);
}

// Finds where the pairs of "MSETEX numkeys key value ..." end. Returns the error, if there is one.
std::string_view find_end_of_pairs(Args args, size_t* end) {
  const int64_t count = parse_int64(args[1]).value_or(0);
  if (count < 1 || count > INT_MAX) return "ERR invalid numkeys value";
  *end = 2 + 2 * static_cast<size_t>(count);
  return *end > args.size() ? "ERR wrong number of key-value pairs" : "";
}

bool keys_of_counted_pairs(Args args, std::vector<int>* indexes) {
  size_t end = 0;
  if (!find_end_of_pairs(args, &end).empty()) return false;
  for (size_t i = 2; i < end; i += 2) indexes->push_back(static_cast<int>(i));
  return true;
}

void msetex(Context& c) {
  size_t end = 0;
  const std::string_view error = find_end_of_pairs(c.args, &end);
  if (!error.empty()) return c.error(error);
  SetOptions options;
  if (!read_set_options(c, end, /*for_many=*/true, &options)) return;
  for (size_t i = 2; (options.nx || options.xx) && i < end; i += 2) {
    if (Key(c, c.args[i], Key::Use::kWrite).exists() == options.nx) return c.reply.integer(0);
  }
  for (size_t i = 2; i < end; i += 2) {
    Key key(c, c.args[i], Key::Use::kWrite);
    assign_with(key, c.args[i + 1], options);
  }
  c.reply.integer(1);
}

void append(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kString)) return;
  String string(key);
  if (!key.exists()) {
    string.assign(c.args[2], kWithoutDeadline);
  } else {
    size_t size = string.size();
    if (!allows_size(c, size + c.args[2].size())) return;
    string.patch(size, c.args[2]);
  }
  key.changed();
  c.reply.integer(static_cast<int64_t>(string.size()));
}

void strlen_command(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (key.allows(Type::kString)) c.reply.integer(static_cast<int64_t>(String(key).size()));
}

void setrange(Context& c) {
  auto offset = parse_int64(c.args[2]);
  if (!offset) return c.error(errors::kNotInteger);
  if (*offset < 0) return c.error("ERR offset is out of range");
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kString)) return;
  String string(key);
  std::string_view bytes = c.args[3];
  if (bytes.empty()) return c.reply.integer(static_cast<int64_t>(string.size()));
  if (!allows_size(c, static_cast<uint64_t>(*offset) + bytes.size())) return;
  string.patch(static_cast<size_t>(*offset), bytes);
  key.changed();
  c.reply.integer(static_cast<int64_t>(string.size()));
}

void getrange(Context& c) {
  auto start = parse_int64(c.args[2]);
  auto end = parse_int64(c.args[3]);
  if (!start || !end) return c.error(errors::kNotInteger);
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kString)) return;
  String::Buffer buffer;
  std::string_view text = String(key).view(&buffer);
  auto size = static_cast<int64_t>(text.size());
  // If both are negative and in the wrong order, the range is empty; clamping would hide that.
  if (*start < 0 && *end < 0 && *start > *end) return c.reply.bulk({});
  int64_t first = *start < 0 ? std::max<int64_t>(*start + size, 0) : *start;
  int64_t last = *end < 0 ? std::max<int64_t>(*end + size, 0) : *end;
  last = std::min(last, size - 1);
  if (size == 0 || first > last) return c.reply.bulk({});
  c.reply.bulk(text.substr(static_cast<size_t>(first), static_cast<size_t>(last - first + 1)));
}

void increment(Context& c, int64_t by) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kString)) return;
  int64_t value = 0;
  if (key.exists()) {
    if (key.entry()->is_number()) {
      value = key.entry()->number();
    } else if (!is_canonical_int64(key.entry()->text(), &value)) {
      return c.error(errors::kNotInteger);
    }
  }
  if (__builtin_add_overflow(value, by, &value)) return c.error(errors::kOverflow);
  char text[kInt64TextMax];
  String(key).add({text, format_int64(value, text)}, by);
  key.changed();
  c.reply.integer(value);
}

void incr(Context& c) {
  increment(c, 1);
}
void decr(Context& c) {
  increment(c, -1);
}

void incrby(Context& c) {
  auto by = parse_int64(c.args[2]);
  if (!by) return c.error(errors::kNotInteger);
  increment(c, *by);
}

void decrby(Context& c) {
  auto by = parse_int64(c.args[2]);
  if (!by) return c.error(errors::kNotInteger);
  if (*by == LLONG_MIN) return c.error("ERR decrement would overflow");
  increment(c, -*by);
}

void incrbyfloat(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kString)) return;
  String::Buffer buffer;
  std::string_view text = key.exists() ? String(key).view(&buffer) : std::string_view("0");
  auto value = parse_long_double(text);
  auto by = parse_long_double(c.args[2]);
  if (!value || !by) return c.error(errors::kNotFloat);
  long double sum = Extended::add(*value, *by);
  if (std::isnan(sum) || std::isinf(sum)) {
    return c.error("ERR increment would produce NaN or Infinity");
  }
  std::string result = format_long_double(sum);
  String(key).add(result, *by);
  key.changed();
  c.reply.bulk(result);
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr KeyRange kAllKeys{1, -1, 1};
constexpr KeyRange kPairs{1, -1, 2};
constexpr auto kGroup = CommandGroup::kString;

// clang-format off
const CommandSpec kRows[] = {
    {"GET", 2, kReadonly | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Returns the string value of a key.", "key", get},
    {"SET", -3, kWrite | kDenyOom, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Sets the string value of a key of any type, and removes its TTL unless KEEPTTL.",
     "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE "
     "ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
     "unix-time-milliseconds | KEEPTTL]", set, nullptr, nullptr, reads_nothing_old},
    {"SETNX", 3, kWrite | kDenyOom | kFast | kKeepsCold, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Sets the string value of a key only if the key does not exist.", "key value", setnx},
    {"SETEX", 4, kWrite | kDenyOom | kKeepsCold, kFirstKey, kGroup, "2.0.0", "O(1)",
     "Sets the string value of a key and when it expires, in seconds.", "key seconds value", setex},
    {"PSETEX", 4, kWrite | kDenyOom | kKeepsCold, kFirstKey, kGroup, "2.6.0", "O(1)",
     "Sets the string value of a key and when it expires, in milliseconds.",
     "key milliseconds value", psetex},
    {"GETSET", 3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Sets the string value of a key and returns the one before.", "key value", getset},
    {"GETDEL", 2, kWrite | kFast, kFirstKey, kGroup, "6.2.0", "O(1)",
     "Returns the string value of a key and deletes the key.", "key", getdel},
    {"DELEX", -2, kWrite | kFast, kFirstKey, kGroup, "8.4.0",
     "O(1), or O(N) with N the bytes compared",
     "Deletes a key, or only a string whose value or digest meets a condition.",
     "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]", delex,
     nullptr, nullptr, has_no_condition},
    {"DELIFEQ", 3, kWrite | kFast, kFirstKey, kGroup, "9.0.0", "O(N) with N the bytes compared",
     "Deletes a key if its string value is the given one. A command of Valkey.", "key value",
     delifeq},
    {"DIGEST", 2, kReadonly | kFast, kFirstKey, kGroup, "8.4.0",
     "O(N) with N the bytes of the value",
     "Returns the XXH3 hash of a string value, for IFDEQ and IFDNE.", "key", digest_command},
    {"GETEX", -2, kWrite | kFast, kFirstKey, kGroup, "6.2.0", "O(1)",
     "Returns the string value of a key and changes when it expires.",
     "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | "
     "PERSIST]", getex},
    {"MGET", -2, kReadonly | kFast, kAllKeys, kGroup, "1.0.0", "O(N) with N the number of keys",
     "Returns the string values of keys, null for those that are missing or no strings.",
     "key [key ...]", mget},
    {"MSET", -3, kWrite | kDenyOom | kKeepsCold, kPairs, kGroup, "1.0.1",
     "O(N) with N the number of keys",
     "Sets the string values of keys, all at once.", "key value [key value ...]", mset},
    {"MSETNX", -3, kWrite | kDenyOom | kKeepsCold, kPairs, kGroup, "1.0.1",
     "O(N) with N the number of keys",
     "Sets the string values of keys, all at once, only if none of them exists.",
     "key value [key value ...]", msetnx},
    {"MSETEX", -4, kWrite | kDenyOom | kMovableKeys | kKeepsCold, {}, kGroup, "8.4.0",
     "O(N) with N the number of keys",
     "Sets the string values of keys and when they expire, all at once or none.",
     "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT "
     "unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]", msetex, keys_of_counted_pairs},
    {"APPEND", 3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "2.0.0", "O(1) amortized",
     "Appends to the string value of a key, creating it if needed.", "key value", append},
    {"STRLEN", 2, kReadonly | kFast, kFirstKey, kGroup, "2.2.0", "O(1)",
     "Returns the length of a string value.", "key", strlen_command},
    {"SETRANGE", 4, kWrite | kDenyOom, kFirstKey, kGroup, "2.2.0",
     "O(1), or O(N) with N the bytes that the value grows by",
     "Overwrites a part of a string value, from an offset on.", "key offset value", setrange},
    {"GETRANGE", 4, kReadonly, kFirstKey, kGroup, "2.4.0", "O(N) with N the bytes returned",
     "Returns a part of a string value.", "key start end", getrange},
    {"SUBSTR", 4, kReadonly, kFirstKey, kGroup, "1.0.0", "O(N) with N the bytes returned",
     "Returns a part of a string value; the old name of GETRANGE.", "key start end", getrange},
    {"INCR", 2, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Adds one to the integer value of a key; a missing key counts as 0.", "key", incr},
    {"DECR", 2, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Subtracts one from the integer value of a key; a missing key counts as 0.", "key", decr},
    {"INCRBY", 3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Adds to the integer value of a key; a missing key counts as 0.", "key increment", incrby},
    {"DECRBY", 3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Subtracts from the integer value of a key; a missing key counts as 0.", "key decrement",
     decrby},
    {"INCREX", -2, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "8.8.0", "O(1)",
     "Adds to a number within bounds, and changes when it expires.",
     "key [BYFLOAT float | BYINT integer] [SATURATE] [LBOUND lowerbound] [UBOUND upperbound] [EX "
     "seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] "
     "[ENX]", increx},
    {"INCRBYFLOAT", 3, kWrite | kDenyOom | kFast, kFirstKey, kGroup, "2.6.0", "O(1)",
     "Adds to the floating point value of a key; a missing key counts as 0.", "key increment",
     incrbyfloat},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kStringCommands{kRows};

}  // namespace dyno
