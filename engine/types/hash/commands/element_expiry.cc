// SPDX-License-Identifier: Apache-2.0
//
// Deadlines of hash fields, as in Redis 7.4, and HGETEX, HSETEX and HGETDEL of Redis 8. Every
// command lists its fields after FIELDS and a count. Likewise for the members of sets, as in Redis
// 8.12.
#include <string>
#include <utility>
#include <vector>

#include "engine/base/errors.h"
#include "engine/base/held_deadline.h"
#include "engine/execution/command.h"
#include "engine/execution/key_events.h"
#include "engine/types/hash/commands/field_options.h"
#include "engine/types/hash/timed_elements.h"
#include "engine/types/shared/item_reply.h"
#include "protocol/number.h"
#include "protocol/peer_version.h"
#include "protocol/words.h"

namespace dyno {
namespace {

// How the commands of the two types differ.
struct Elements {
  Type type;
  std::string_view keyword;
  std::string_view singular;
  std::string_view count_name;  // As one of Redis' errors spells it.
  KeyEvent removed;
  KeyEvent timed;
  KeyEvent persisted;

  [[nodiscard]] std::string plural() const { return to_lower(keyword); }
};
constexpr Elements kFields{Type::kHash,
                           "FIELDS",
                           "field",
                           "numFields",
                           {"hdel", kHashEvent, KeyEvent::Gone::kAlsoDel},
                           {"hexpire", kHashEvent},
                           {"hpersist", kHashEvent}};
constexpr Elements kMembers{Type::kSet,
                            "MEMBERS",
                            "member",
                            "numMembers",
                            events::kSetRemove,
                            {"sexpire", kSetEvent},
                            {"spersist", kSetEvent}};

const Elements& elements_of(const Context& context) {
  return context.spec->group == CommandGroup::kSet ? kMembers : kFields;
}

// Replies for one field.
constexpr int64_t kNoField = -2;
constexpr int64_t kFieldWithoutDeadline = -1;
constexpr int64_t kConditionNotMet = 0;
constexpr int64_t kDone = 1;
constexpr int64_t kFieldRemoved = 2;

// Reads "FIELDS numfields field [field ...]" behind the key; empty after an error.
Args read_fields(Context& context) {
  const Elements& of = elements_of(context);
  Args args = context.args;
  if (!is_word(args[2], of.keyword)) {
    context.error("ERR Mandatory argument " + std::string(of.keyword) +
                  " is missing or not at the right position");
    return {};
  }
  const std::optional<int64_t> count = parse_int64(args[3]);
  if (!count || *count < 1) {
    context.error("ERR Number of " + of.plural() + " must be a positive integer");
    return {};
  }
  Args fields = args.subspan(4);
  if (static_cast<uint64_t>(*count) != fields.size()) {
    context.error("ERR The `num" + of.plural() + "` parameter must match the number of arguments");
    return {};
  }
  return fields;
}

enum class Condition : uint8_t { kNone, kNx, kXx, kGt, kLt };

bool read_deadline(Context& context, TimeUnit unit, int64_t* deadline_ms) {
  const std::string error = read_field_deadline(to_lower(context.spec->name), context.args[2], unit,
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
  [[nodiscard]] std::string read(Args rest, const Elements& of);
};

std::string ExpireOptions::read(Args rest, const Elements& of) {
  const std::string keyword(of.keyword);
  bool has_several_conditions = false;
  for (size_t at = 0; at < rest.size(); ++at) {
    if (const Condition named = read_condition(rest[at]); named != Condition::kNone) {
      has_several_conditions |= condition != Condition::kNone && condition != named;
      condition = named;
      continue;
    }
    if (!is_word(rest[at], keyword)) return "ERR unknown argument: " + std::string(echo(rest[at]));
    if (!fields.empty()) return "ERR " + keyword + " keyword specified multiple times";
    if (at + 2 >= rest.size()) {
      return "ERR " + keyword + " requires at least num" + of.plural() + " and one " +
             std::string(of.singular) + " argument";
    }
    const int64_t count = parse_int64(rest[++at]).value_or(0);
    if (count < 1 || count > INT32_MAX)
      return "ERR Parameter `" + std::string(of.count_name) + "` should be greater than 0";
    if (static_cast<size_t>(count) >= rest.size() - at) return "ERR wrong number of arguments";
    fields = rest.subspan(at + 1, static_cast<size_t>(count));
    at += fields.size();
  }
  if (fields.empty()) return "ERR missing " + keyword + " argument";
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
  TimedElements elements(key);
  const int64_t now_ms = key.context().now_ms;
  const std::optional<int64_t> old_ms = elements.deadline(field, now_ms);
  if (!old_ms) return kNoField;
  if (!holds(condition, *old_ms, deadline_ms)) return kConditionNotMet;
  if (deadline_ms <= now_ms) {
    elements.erase(field);
    return kFieldRemoved;
  }
  elements.set_deadline(field, deadline_ms);
  return kDone;
}

// Reports that elements have got this deadline, or have gone because it has passed.
void note_deadlines(Key& key, int64_t deadline_ms) {
  const Elements& of = elements_of(key.context());
  key.changed(deadline_ms <= key.context().now_ms ? of.removed : of.timed);
}

// HEXPIRE and related commands.
template <bool kInSeconds, bool kIsAbsolute>
void expire(Context& context) {
  const Elements& of = elements_of(context);
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(of.type)) return;
  int64_t deadline_ms = 0;
  if (!read_deadline(context, {kInSeconds, kIsAbsolute}, &deadline_ms)) return;
  ExpireOptions options;
  if (const std::string error = options.read(context.args.subspan(3), of); !error.empty()) {
    return context.error(error);
  }
  if (of.type == Type::kSet && !may_store(context, kPeerVersion3, kTimedMembers)) return;
  TimedElements(key).drop_due();
  bool any_done = false;
  context.reply.array(options.fields.size());
  for (std::string_view field : options.fields) {
    int64_t code = expire_field(key, field, options.condition, deadline_ms);
    any_done |= code > kConditionNotMet;
    context.reply.integer(code);
  }
  if (any_done) note_deadlines(key, deadline_ms);
}

// HTTL and related commands: when each field expires.
template <bool kInSeconds, bool kIsAbsolute>
void report_deadlines(Context& context) {
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(elements_of(context).type)) return;
  Args fields = read_fields(context);
  if (fields.empty()) return;
  context.reply.array(fields.size());
  for (std::string_view field : fields) {
    const std::optional<int64_t> deadline_ms = TimedElements(key).deadline(field, context.now_ms);
    if (!deadline_ms) {
      context.reply.integer(kNoField);
    } else if (*deadline_ms == kNoDeadline) {
      context.reply.integer(kFieldWithoutDeadline);
    } else {
      const int64_t at_ms = released_deadline(*deadline_ms);
      const int64_t shown = kIsAbsolute ? at_ms : std::max<int64_t>(at_ms - context.now_ms, 0);
      context.reply.integer(kInSeconds ? shown / 1000 + (shown % 1000 != 0 ? 1 : 0) : shown);
    }
  }
}

int64_t persist_field(Key& key, std::string_view field) {
  const std::optional<int64_t> deadline_ms =
      TimedElements(key).deadline(field, key.context().now_ms);
  if (!deadline_ms) return kNoField;
  if (*deadline_ms == kNoDeadline) return kFieldWithoutDeadline;
  TimedElements(key).set_deadline(field, kNoDeadline);
  return kDone;
}

void persist_elements(Context& context) {
  const Elements& of = elements_of(context);
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(of.type)) return;
  Args fields = read_fields(context);
  if (fields.empty()) return;
  TimedElements(key).drop_due();
  bool any_done = false;
  context.reply.array(fields.size());
  for (std::string_view field : fields) {
    const int64_t code = persist_field(key, field);
    any_done |= code == kDone;
    context.reply.integer(code);
  }
  if (any_done) key.changed(of.persisted);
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
  if (any_done) key.changed(kFields.removed);
}

void hgetex(Context& context) {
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
  if (any_done)
    persists ? key.changed(kFields.persisted) : note_deadlines(key, options.deadline_ms);
}

bool meets_condition(Key& key, const FieldOptions& options) {
  if (options.condition == FieldOptions::Condition::kNone) return true;
  const bool must_exist = options.condition == FieldOptions::Condition::kAllExist;
  for (size_t i = 0; i < options.items.size(); i += options.step()) {
    const bool exists =
        TimedElements(key).deadline(options.items[i], key.context().now_ms).has_value();
    if (exists != must_exist) return false;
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
  if (has_wrong_key || !meets_condition(key, options)) return context.reply.integer(0);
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

void saddex(Context& context) {
  FieldOptions options{FieldOptions::Command::kAdd};
  if (!read_field_options(context, &options)) return;
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kSet)) return;
  const bool is_timed = options.deadline == DeadlineOption::kAt;
  if (is_timed && !may_store(context, kPeerVersion3, kTimedMembers)) return;
  Set set(key);
  set.drop_due();
  if (!meets_condition(key, options)) return context.reply.integer(0);
  if (!is_timed || options.deadline_ms > context.now_ms) {
    set.add_all(options.items);
    for (const std::string_view member : options.items) {
      if (options.deadline == DeadlineOption::kUnsaid && set.is_timed()) persist_field(key, member);
    }
    key.changed(events::kSetAdd);
  }
  bool any_timed = false;
  for (const std::string_view member : is_timed ? options.items : Args()) {
    any_timed |= expire_field(key, member, Condition::kNone, options.deadline_ms) != kNoField;
  }
  if (any_timed) note_deadlines(key, options.deadline_ms);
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
constexpr std::string_view kPerMember = "O(N), N members given; O(N log M) with M TTLs set";
constexpr std::string_view kMembersSyntax = "key MEMBERS nummembers member [member ...]";

// clang-format off
const CommandSpec kRows[] = {
    {"HEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire after some seconds.", kSecondsSyntax,
     expire<true, false>},
    {"HPEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire after some milliseconds.", kMillisecondsSyntax,
     expire<false, false>},
    {"HEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire at a time in seconds.", kUnixSecondsSyntax,
     expire<true, true>},
    {"HPEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Lets fields expire at a time in milliseconds.", kUnixMillisecondsSyntax,
     expire<false, true>},
    {"HTTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0", "O(N), N fields given",
     "Tells after how many seconds fields expire.", kFieldsSyntax,
     report_deadlines<true, false>},
    {"HPTTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0", "O(N), N fields given",
     "Tells after how many milliseconds fields expire.", kFieldsSyntax,
     report_deadlines<false, false>},
    {"HEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0",
     "O(N), N fields given", "Tells when fields expire, in seconds.", kFieldsSyntax,
     report_deadlines<true, true>},
    {"HPEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kHash, "7.4.0",
     "O(N), N fields given", "Tells when fields expire, in milliseconds.", kFieldsSyntax,
     report_deadlines<false, true>},
    {"HPERSIST", -5, kWrite | kFast, kOneKey, CommandGroup::kHash, "7.4.0", kPerField,
     "Removes the TTLs of fields.", kFieldsSyntax, persist_elements},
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

    {"SEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Lets members expire after some seconds.",
     "key seconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
     expire<true, false>},
    {"SPEXPIRE", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Lets members expire after some milliseconds.",
     "key milliseconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
     expire<false, false>},
    {"SEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Lets members expire at a time in seconds.",
     "key unix-time-seconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
     expire<true, true>},
    {"SPEXPIREAT", -6, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Lets members expire at a time in milliseconds.",
     "key unix-time-milliseconds [NX | XX | GT | LT] MEMBERS nummembers member [member ...]",
     expire<false, true>},
    {"STTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kSet, "8.12.0",
     "O(N), N members given", "Tells after how many seconds members expire.", kMembersSyntax,
     report_deadlines<true, false>},
    {"SPTTL", -5, kReadonly | kFast, kOneKey, CommandGroup::kSet, "8.12.0",
     "O(N), N members given", "Tells after how many milliseconds members expire.", kMembersSyntax,
     report_deadlines<false, false>},
    {"SEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kSet, "8.12.0",
     "O(N), N members given", "Tells when members expire, in seconds.", kMembersSyntax,
     report_deadlines<true, true>},
    {"SPEXPIRETIME", -5, kReadonly | kFast, kOneKey, CommandGroup::kSet, "8.12.0",
     "O(N), N members given", "Tells when members expire, in milliseconds.", kMembersSyntax,
     report_deadlines<false, true>},
    {"SPERSIST", -5, kWrite | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Removes the TTLs of members.", kMembersSyntax, persist_elements},
    {"SADDEX", -5, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "8.12.0", kPerMember,
     "Adds members and sets when they expire, all at once or none.",
     "key [MNX | MXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
     "unix-time-milliseconds | KEEPTTL] MEMBERS nummembers member [member ...]", saddex},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kHashExpiryCommands{kRows};

}  // namespace dyno
