// SPDX-License-Identifier: Apache-2.0
//
// Deadlines of hash fields, as in Redis 7.4, and HGETEX, HSETEX and HGETDEL of Redis 8. Every
// command lists its fields after FIELDS and a count.
#include <string>
#include <utility>
#include <vector>

#include "engine/base/errors.h"
#include "engine/base/held_deadline.h"
#include "engine/execution/command.h"
#include "engine/execution/key_events.h"
#include "engine/types/hash/commands/field_options.h"
#include "engine/types/hash/hash.h"
#include "engine/types/shared/item_reply.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr KeyEvent kRemoved{"hdel", kHashEvent, KeyEvent::Gone::kAlsoDel};

// Replies for one field.
constexpr int64_t kNoField = -2;
constexpr int64_t kFieldWithoutDeadline = -1;
constexpr int64_t kConditionNotMet = 0;
constexpr int64_t kDone = 1;
constexpr int64_t kFieldRemoved = 2;

// Reads "FIELDS numfields field [field ...]" behind the key; empty after an error.
Args read_fields(Context& context) {
  Args args = context.args;
  if (!is_word(args[2], "FIELDS")) {
    context.error("ERR Mandatory argument FIELDS is missing or not at the right position");
    return {};
  }
  const std::optional<int64_t> count = parse_int64(args[3]);
  if (!count || *count < 1) {
    context.error("ERR Number of fields must be a positive integer");
    return {};
  }
  Args fields = args.subspan(4);
  if (static_cast<uint64_t>(*count) != fields.size()) {
    context.error("ERR The `numfields` parameter must match the number of arguments");
    return {};
  }
  return fields;
}

void reply_no_fields(Context& context, size_t count) {
  context.reply.array(count);
  for (size_t i = 0; i < count; ++i) context.reply.integer(kNoField);
}

// How the deadline commands differ.
struct TimeForm {
  std::string_view name;
  bool in_seconds;
  bool is_relative;
};

enum class Condition : uint8_t { kNone, kNx, kXx, kGt, kLt };

bool read_deadline(Context& context, const TimeForm& form, int64_t* deadline_ms) {
  const std::string error =
      read_field_deadline(form.name, context.args[2], {form.in_seconds, !form.is_relative},
                          context.now_ms, deadline_ms);
  if (!error.empty()) context.error(error);
  return error.empty();
}

Condition read_condition(std::string_view arg) {
  if (is_word(arg, "NX")) return Condition::kNx;
  if (is_word(arg, "XX")) return Condition::kXx;
  if (is_word(arg, "GT")) return Condition::kGt;
  if (is_word(arg, "LT")) return Condition::kLt;
  return Condition::kNone;
}

// What follows the time of HEXPIRE and its kin. The condition may come before or after the fields.
struct ExpireOptions {
  Args fields;
  Condition condition = Condition::kNone;

  // Returns the error, if there is one.
  [[nodiscard]] std::string read(Args rest);
};

std::string ExpireOptions::read(Args rest) {
  bool has_several_conditions = false;
  for (size_t at = 0; at < rest.size(); ++at) {
    if (const Condition named = read_condition(rest[at]); named != Condition::kNone) {
      has_several_conditions |= condition != Condition::kNone && condition != named;
      condition = named;
      continue;
    }
    if (!is_word(rest[at], "FIELDS")) return "ERR unknown argument: " + std::string(echo(rest[at]));
    if (!fields.empty()) return "ERR FIELDS keyword specified multiple times";
    if (at + 2 >= rest.size())
      return "ERR FIELDS requires at least numfields and one field argument";
    const int64_t count = parse_int64(rest[++at]).value_or(0);
    if (count < 1 || count > INT32_MAX) return "ERR Parameter `numFields` should be greater than 0";
    if (static_cast<size_t>(count) >= rest.size() - at) return "ERR wrong number of arguments";
    fields = rest.subspan(at + 1, static_cast<size_t>(count));
    at += fields.size();
  }
  if (fields.empty()) return "ERR missing FIELDS argument";
  return has_several_conditions ? "ERR Multiple condition flags specified" : "";
}

// No deadline counts as later than any other.
bool holds(Condition condition, int64_t old_ms, int64_t new_ms) {
  switch (condition) {
    case Condition::kNone:
      return true;
    case Condition::kNx:
      return old_ms == kNoDeadline;
    case Condition::kXx:
      return old_ms != kNoDeadline;
    case Condition::kGt:
      return old_ms != kNoDeadline && new_ms > old_ms;
    case Condition::kLt:
      return old_ms == kNoDeadline || new_ms < old_ms;
  }
  return false;
}

int64_t expire_field(Key& key, std::string_view field, Condition condition, int64_t deadline_ms) {
  Hash hash(key);
  FieldPlace found = hash.find(field);
  if (!found) return kNoField;
  if (!holds(condition, found.deadline_ms, deadline_ms)) return kConditionNotMet;
  if (deadline_ms <= key.context().now_ms) {
    hash.erase(field);
    return kFieldRemoved;
  }
  hash.set_deadline(field, deadline_ms);
  return kDone;
}

void expire(Context& context, const TimeForm& form) {
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kHash)) return;
  int64_t deadline_ms = 0;
  if (!read_deadline(context, form, &deadline_ms)) return;
  ExpireOptions options;
  if (const std::string error = options.read(context.args.subspan(3)); !error.empty()) {
    return context.error(error);
  }
  Hash(key).drop_due();
  bool any_done = false;
  context.reply.array(options.fields.size());
  for (std::string_view field : options.fields) {
    int64_t code = expire_field(key, field, options.condition, deadline_ms);
    any_done |= code > kConditionNotMet;
    context.reply.integer(code);
  }
  if (any_done) deadline_ms <= context.now_ms ? key.changed(kRemoved) : key.changed();
}

void hexpire(Context& context) {
  expire(context, {"hexpire", true, true});
}
void hpexpire(Context& context) {
  expire(context, {"hpexpire", false, true});
}
void hexpireat(Context& context) {
  expire(context, {"hexpireat", true, false});
}
void hpexpireat(Context& context) {
  expire(context, {"hpexpireat", false, false});
}

// HTTL and related commands: when each field expires.
void report_deadlines(Context& context, bool in_seconds, bool is_relative) {
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kHash)) return;
  Args fields = read_fields(context);
  if (fields.empty()) return;
  if (!key.exists()) return reply_no_fields(context, fields.size());
  context.reply.array(fields.size());
  for (std::string_view field : fields) {
    FieldPlace found = Hash(key).find(field);
    if (!found) {
      context.reply.integer(kNoField);
    } else if (found.deadline_ms == kNoDeadline) {
      context.reply.integer(kFieldWithoutDeadline);
    } else {
      const int64_t at_ms = released_deadline(found.deadline_ms);
      const int64_t shown = is_relative ? std::max<int64_t>(at_ms - context.now_ms, 0) : at_ms;
      context.reply.integer(in_seconds ? (shown + 999) / 1000 : shown);
    }
  }
}

void httl(Context& context) {
  report_deadlines(context, true, true);
}
void hpttl(Context& context) {
  report_deadlines(context, false, true);
}
void hexpiretime(Context& context) {
  report_deadlines(context, true, false);
}
void hpexpiretime(Context& context) {
  report_deadlines(context, false, false);
}

void hpersist(Context& context) {
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kHash)) return;
  Args fields = read_fields(context);
  if (fields.empty()) return;
  Hash hash(key);
  hash.drop_due();
  if (!key.exists()) return reply_no_fields(context, fields.size());
  bool any_done = false;
  context.reply.array(fields.size());
  for (std::string_view field : fields) {
    FieldPlace found = hash.find(field);
    if (!found) {
      context.reply.integer(kNoField);
    } else if (found.deadline_ms == kNoDeadline) {
      context.reply.integer(kFieldWithoutDeadline);
    } else {
      hash.set_deadline(field, kNoDeadline);
      context.reply.integer(kDone);
      any_done = true;
    }
  }
  if (any_done) key.changed();
}

// --- Values and deadlines in one command --------------------------------------------------------

using DeadlineOption = FieldOptions::Deadline;

// False after an error reply.
bool read_field_options(Context& context, FieldOptions* options) {
  const std::string error = options->read(context.args, context.now_ms);
  if (!error.empty()) context.error(error);
  return error.empty();
}

// Replies with the field's value.
FieldPlace reply_field(Key& key, std::string_view field) {
  const FieldPlace found = Hash(key).find(field);
  found ? reply_item(key.context().reply, found.value()) : key.context().reply.null();
  return found;
}

// Reports that fields have got this deadline, or have gone because it has passed.
void note_deadlines(Key& key, int64_t deadline_ms) {
  constexpr KeyEvent kTimed{"hexpire", kHashEvent};
  key.changed(deadline_ms <= key.context().now_ms ? kRemoved : kTimed);
}

void hgetdel(Context& context) {
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kHash)) return;
  const Args fields = read_fields(context);
  if (fields.empty()) return;
  Hash(key).drop_due();
  bool any_done = false;
  context.reply.array(fields.size());
  for (std::string_view field : fields) {
    if (reply_field(key, field)) any_done |= Hash(key).erase(field);
  }
  if (any_done) key.changed(kRemoved);
}

void hgetex(Context& context) {
  constexpr KeyEvent kPersisted{"hpersist", kHashEvent};
  Key key(context, context.args[1], Key::Use::kWrite);
  FieldOptions options{FieldOptions::Command::kGet};
  if (!key.allows(Type::kHash) || !read_field_options(context, &options)) return;
  Hash(key).drop_due();
  const bool persists = options.deadline == DeadlineOption::kPersist;
  bool any_done = false;
  context.reply.array(options.items.size());
  for (std::string_view field : options.items) {
    const FieldPlace found = reply_field(key, field);
    if (found && options.deadline == DeadlineOption::kAt) {
      expire_field(key, field, Condition::kNone, options.deadline_ms);
      any_done = true;
    } else if (found && persists && found.deadline_ms != kNoDeadline) {
      Hash(key).set_deadline(field, kNoDeadline);
      any_done = true;
    }
  }
  if (any_done) persists ? key.changed(kPersisted) : note_deadlines(key, options.deadline_ms);
}

bool meets_condition(const Hash& hash, const FieldOptions& options) {
  if (options.condition == FieldOptions::Condition::kNone) return true;
  const bool must_exist = options.condition == FieldOptions::Condition::kAllExist;
  for (size_t i = 0; i < options.items.size(); i += 2) {
    if (static_cast<bool>(hash.find(options.items[i])) != must_exist) return false;
  }
  return true;
}

void set_keeping_deadlines(Hash& hash, Args pairs) {
  std::vector<std::pair<std::string_view, int64_t>> kept;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const FieldPlace found = hash.find(pairs[i]);
    if (found && found.deadline_ms != kNoDeadline) kept.emplace_back(pairs[i], found.deadline_ms);
  }
  hash.set_all(pairs);
  for (const auto& [field, deadline_ms] : kept) hash.set_deadline(field, deadline_ms);
}

void hsetex(Context& context) {
  constexpr KeyEvent kWritten{"hset", kHashEvent};
  FieldOptions options{FieldOptions::Command::kSet};
  if (!read_field_options(context, &options)) return;
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kHash)) return;
  Hash hash(key);
  hash.drop_due();
  const bool has_wrong_key = options.key_must_exist && *options.key_must_exist != key.exists();
  if (has_wrong_key || !meets_condition(hash, options)) return context.reply.integer(0);
  if (options.deadline == DeadlineOption::kKeep) {
    set_keeping_deadlines(hash, options.items);
  } else {
    hash.set_all(options.items);
  }
  key.changed(kWritten);
  if (options.deadline == DeadlineOption::kAt) {
    for (size_t i = 0; i < options.items.size(); i += 2) {
      expire_field(key, options.items[i], Condition::kNone, options.deadline_ms);
    }
    note_deadlines(key, options.deadline_ms);
  }
  context.reply.integer(1);
}

constexpr KeyRange kOneKey{1, 1, 1};
constexpr std::string_view kPerField = "O(N), N fields given; O(N log M) with M TTLs set";
constexpr std::string_view kSecondsSyntax =
    "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]";
constexpr std::string_view kMillisecondsSyntax =
    "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]";
constexpr std::string_view kUnixSecondsSyntax =
    "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]";
constexpr std::string_view kUnixMillisecondsSyntax =
    "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]";
constexpr std::string_view kFieldsSyntax = "key FIELDS numfields field [field ...]";

// clang-format off
const CommandSpec kRows[] = {
    {"HEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire after some seconds.", kSecondsSyntax, hexpire},
    {"HPEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire after some milliseconds.", kMillisecondsSyntax, hpexpire},
    {"HEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire at a time in seconds.", kUnixSecondsSyntax, hexpireat},
    {"HPEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire at a time in milliseconds.", kUnixMillisecondsSyntax, hpexpireat},
    {"HTTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0", "O(N), N fields given",
     "Tells after how many seconds fields expire.", kFieldsSyntax, httl},
    {"HPTTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0", "O(N), N fields given",
     "Tells after how many milliseconds fields expire.", kFieldsSyntax, hpttl},
    {"HEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0",
     "O(N), N fields given", "Tells when fields expire, in seconds.", kFieldsSyntax, hexpiretime},
    {"HPEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0",
     "O(N), N fields given", "Tells when fields expire, in milliseconds.", kFieldsSyntax,
     hpexpiretime},
    {"HPERSIST", -5, kWrite | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Removes the TTLs of fields.", kFieldsSyntax, hpersist},
    {"HGETDEL", -5, kWrite | kFast, kOneKey, CommandGroup::kHash, "8.0.0", "O(N), N fields given",
     "Returns the values of fields and deletes the fields.", kFieldsSyntax, hgetdel},
    {"HGETEX", -5, kWrite | kFast, kOneKey, CommandGroup::kHash, "8.0.0", kPerField,
     "Returns the values of fields and changes when they expire.",
     "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | "
     "PERSIST] FIELDS numfields field [field ...]", hgetex},
    {"HSETEX", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "8.0.0", kPerField,
     "Sets the values of fields and when they expire, all at once or none.",
     "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
     "unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]", hsetex},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kHashExpiryCommands{kRows};

}  // namespace dyno
