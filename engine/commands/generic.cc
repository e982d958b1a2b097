// SPDX-License-Identifier: Apache-2.0
//
// Commands for keys of any type: delete, rename, copy, move, inspect. RENAME and MOVE hand over
// what the old entry owns, so they cost the same for values of any size. Only replicas and the log
// get all of the value anew.
//
// Concurrent writes on replicas: a deletion removes only what it had seen; a rename deletes one key
// and writes the whole state of another.
#include <climits>
#include <cstring>

#include "engine/base/stats.h"
#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/access_clock.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/value.h"
#include "engine/paging/pager.h"
#include "protocol/number.h"
#include "protocol/peer_version.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr std::string_view kLfuNeeded =
    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that "
    "when "
    "switching between policies at runtime LRU and LFU data will take some time to adjust.";
constexpr std::string_view kLfuInTheWay =
    "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
    "switching "
    "between policies at runtime LRU and LFU data will take some time to adjust.";

// --- Mutators.

bool word_expires(const Key& key) {
  return (EntryTable::flags(*key.word()) & kWordHasDeadline) != 0;
}

// Elements may have deadlines that the entry does not show. So the flag is copied, and the next
// sweep of the slot finds out when one is due.
void keep_deadline_flag(Key& key, bool expires) {
  Keyspace& keyspace = key.context().keyspace;
  if (!expires || key.entry()->has_deadline()) {
    if (expires && has_timed_elements(key.type()))
      keyspace.note_deadline(key.slot(), key.context().now_ms);
    return;
  }
  keyspace.set_deadline_flag(key.slot(), key.word(), true);
  keyspace.note_deadline(key.slot(), key.context().now_ms);
}

void record_whole(Key& key) {
  if (key.records()) value_ops(key.entry()).record(key);
}

// Moves the value of `from` to `to`, which may exist, and removes `from`. Changing one key may move
// the other in the slot's table, hence the calls of find().
//
// The removal is recorded last: a large value reaches replicas in parts, and if this node dies in
// between, they still have the source.
void move_value(Key& from, Key& to) {
  to.begin_anew();
  from.find();
  if (from.records()) from.context().effects->will_overwrite(from.db(), from.name());
  bool expires = word_expires(from);
  const bool is_blessed = from.is_blessed();
  // Taking a cold key out of its table would forget its pages.
  const bool is_paged = from.is_cold();
  Keyspace& keyspace = from.context().keyspace;
  if (is_paged) keyspace.warm(from.slot(), from.word());
  Entry* old = from.take();
  size_t bytes = value_ops(old).value_bytes(old);
  Entry* moved =
      Entry::make(old->type(), old->encoding(), to.db(), to.name(), old->has_deadline(), bytes);
  if (old->has_deadline()) moved->set_deadline(old->deadline());
  std::memcpy(moved->value(), old->value(), bytes);
  uint32_t clock = old->clock();
  memory::release(old);
  to.find();
  to.put(moved);
  to.entry()->set_clock(clock);
  if (is_paged) keyspace.pager()->rename(to);
  keep_deadline_flag(to, expires);
  record_whole(to);
  to.set_blessed(is_blessed);
  from.record(EffectKind::kErase);
}

// --- Commands.

void del(Context& c) {
  int64_t count = 0;
  for (std::string_view name : c.args.subspan(1)) {
    Key key(c, name, Key::Use::kWrite);
    if (!key.exists()) continue;
    key.erase();
    key.changed();
    ++count;
  }
  c.reply.integer(count);
}

void exists(Context& c) {
  int64_t count = 0;
  for (std::string_view name : c.args.subspan(1)) {
    Key key(c, name, Key::Use::kPeek);
    key.count_lookup();
    count += key.exists();
  }
  c.reply.integer(count);
}

void touch(Context& c) {
  int64_t count = 0;
  for (std::string_view name : c.args.subspan(1)) {
    Key key(c, name, Key::Use::kPeek);
    key.count_lookup();
    if (!key.exists()) continue;
    // Marks the key as used, even with CLIENT NO-TOUCH.
    if (!c.limits.policy_is_lrm()) key.touch();
    ++count;
  }
  c.reply.integer(count);
}

void type(Context& c) {
  Key key(c, c.args[1], Key::Use::kPeek);
  key.count_lookup();
  c.reply.simple(key.exists() ? type_name(key.type()) : "none");
}

void rename_key(Context& c, bool only_new) {
  Key from(c, c.args[1], Key::Use::kWrite);
  if (!from.exists()) return c.error(errors::kNoSuchKey);
  if (c.args[1] == c.args[2]) return only_new ? c.reply.integer(0) : c.reply.ok();
  Key to(c, c.args[2], Key::Use::kWrite);
  if (only_new && to.exists()) return c.reply.integer(0);
  move_value(from, to);
  from.changed(events::kRenameFrom);
  to.changed(events::kRenameTo);
  only_new ? c.reply.integer(1) : c.reply.ok();
}

void rename(Context& c) {
  rename_key(c, false);
}
void renamenx(Context& c) {
  rename_key(c, true);
}

// Reads the number of a database and returns the physical one.
std::optional<int> read_db(Context& c, std::string_view text) {
  auto db = read_int(c, text);
  if (!db) return std::nullopt;
  if (const std::string refusal = c.executor.refuse_database(*db); !refusal.empty()) {
    c.error(refusal);
    return std::nullopt;
  }
  return c.keyspace.physical_db(*db);
}

void copy(Context& c) {
  bool replace = false;
  int db = c.db;
  for (size_t i = 3; i < c.args.size(); ++i) {
    if (is_word(c.args[i], "REPLACE")) {
      replace = true;
    } else if (is_word(c.args[i], "DB") && i + 1 < c.args.size()) {
      auto read = read_db(c, c.args[++i]);
      if (!read) return;
      db = *read;
    } else {
      return c.error(errors::kSyntax);
    }
  }
  if (db != c.db && c.keyspace.is_redis_cluster()) {
    return c.error("ERR Copying to another database is not allowed in cluster mode");
  }
  if (db == c.db && c.args[1] == c.args[2]) return c.error(errors::kSameObject);
  Key from(c, c.args[1], Key::Use::kRead);
  if (!from.exists()) return c.reply.integer(0);
  Key to(c, c.args[2], Key::Use::kReplace, db);
  if (to.exists() && !replace) return c.reply.integer(0);
  from.find();
  bool expires = word_expires(from);
  Entry* copied = value_ops(from.entry()).copy(from.entry(), db, to.name());
  to.record(EffectKind::kErase);
  // Redis deletes the replaced key first.
  if (to.exists()) to.tell(events::kNew);
  to.put(copied);
  keep_deadline_flag(to, expires);
  record_whole(to);
  to.set_blessed(from.is_blessed());
  to.changed();
  c.reply.integer(1);
}

void move(Context& c) {
  if (c.keyspace.is_redis_cluster()) return c.error("ERR MOVE is not allowed in cluster mode");
  auto db = read_db(c, c.args[2]);
  if (!db) return;
  const bool replaces = c.args.size() > 3;
  if (replaces && (c.args.size() > 4 || !is_word(c.args[3], "REPLACE")))
    return c.error(errors::kSyntax);
  if (*db == c.db) return c.error(errors::kSameObject);
  Key from(c, c.args[1], Key::Use::kWrite);
  if (!from.exists()) return c.reply.integer(0);
  Key to(c, c.args[1], Key::Use::kReplace, *db);
  if (to.exists() && !replaces) return c.reply.integer(0);
  move_value(from, to);
  from.changed(events::kMoveFrom);
  to.changed(events::kMoveTo);
  c.reply.integer(1);
}

// --- BLESS. BLESS SCAN is in scan.cc.

template <bool kBlesses>
void bless(Context& c) {
  if (!is_word(c.args[3], kNoEvict)) return c.error(errors::kSyntax);
  Key key(c, c.args[2], Key::Use::kWrite);
  if (!key.exists()) return c.error(errors::kNoSuchKey);
  if (key.is_blessed() == kBlesses) return c.reply.integer(0);
  if (kBlesses && !may_store(c, kPeerVersion3, kBlessings)) return;
  key.set_blessed(kBlesses);
  key.changed({kBlesses ? "bless" : "unbless", kGenericEvent});
  c.reply.integer(1);
}

void bless_get(Context& c) {
  Key key(c, c.args[2], Key::Use::kPeek);
  key.count_lookup();
  if (!key.exists()) return c.error(errors::kNoSuchKey);
  c.reply.array(key.is_blessed() ? 1 : 0);
  if (key.is_blessed()) c.reply.bulk(kNoEvict);
}

// --- OBJECT.

// Returns whether the key exists; replies with null if not.
bool object_exists(Context& c, const Key& key) {
  (key.exists() ? stats().keyspace_hits : stats().keyspace_misses).add();
  if (!key.exists()) c.reply.null();
  return key.exists();
}

void object_encoding(Context& c) {
  Key key(c, c.args[2], Key::Use::kPeek);
  if (object_exists(c, key)) c.reply.bulk(value_ops(key.entry()).encoding_name(key.entry()));
}

void object_refcount(Context& c) {
  // Values are never shared here, but Redis reports small integers as shared forever.
  constexpr int64_t kSharedIntegers = 10000;
  Key key(c, c.args[2], Key::Use::kPeek);
  if (!object_exists(c, key)) return;
  const Entry* entry = key.entry();
  bool shared = entry->type() == Type::kString && entry->is_number() && entry->number() >= 0 &&
                entry->number() < kSharedIntegers;
  c.reply.integer(shared ? INT_MAX : 1);
}

void object_idletime(Context& c) {
  Key key(c, c.args[2], Key::Use::kPeek);
  if (!object_exists(c, key)) return;
  if (c.limits.policy_is_lfu()) return c.error(kLfuInTheWay);
  c.reply.integer(idle_seconds(key.entry(), c.now_ms));
}

void object_freq(Context& c) {
  Key key(c, c.args[2], Key::Use::kPeek);
  if (!object_exists(c, key)) return;
  if (!c.limits.policy_is_lfu()) return c.error(kLfuNeeded);
  c.reply.integer(lfu_counter(key.entry(), c.limits, c.now_ms));
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr KeyRange kTwoKeys{1, 2, 1};
constexpr KeyRange kAllKeys{1, -1, 1};
constexpr KeyRange kSecondArgument{2, 2, 1};
constexpr auto kGroup = CommandGroup::kGeneric;

// clang-format off
const CommandSpec kRows[] = {
    {"DEL", -2, kWrite | kKeepsCold, kAllKeys, kGroup, "1.0.0", "O(N) with N the number of keys",
     "Deletes keys; large values are freed afterwards, without keeping anybody waiting.",
     "key [key ...]", del},
    {"UNLINK", -2, kWrite | kFast | kKeepsCold, kAllKeys, kGroup, "4.0.0",
     "O(N) with N the number of keys",
     "Deletes keys, just as DEL does.", "key [key ...]", del},
    {"EXISTS", -2, kReadonly | kFast | kKeepsCold, kAllKeys, kGroup, "1.0.0",
     "O(N) with N the number of keys",
     "Counts how many of the keys exist; one named twice counts twice.", "key [key ...]", exists},
    {"TOUCH", -2, kReadonly | kFast | kKeepsCold, kAllKeys, kGroup, "3.2.1",
     "O(N) with N the number of keys",
     "Marks keys as just used and counts how many of them exist.", "key [key ...]", touch},
    {"TYPE", 2, kReadonly | kFast | kKeepsCold, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Returns the type of a key's value.", "key", type},
    {"RENAME", 3, kWrite, kTwoKeys, kGroup, "1.0.0", "O(1)",
     "Gives a key another name, in place of what had that name.", "key newkey", rename},
    {"RENAMENX", 3, kWrite | kFast, kTwoKeys, kGroup, "1.0.0", "O(1)",
     "Gives a key another name, only if nothing has that name.", "key newkey", renamenx},
    {"COPY", -3, kWrite | kDenyOom, kTwoKeys, kGroup, "6.2.0",
     "O(N) with N the elements of the value, O(1) for a string",
     "Copies a key's value and TTL to another key.",
     "source destination [DB destination-db] [REPLACE]", copy},
    {"MOVE", -3, kWrite | kFast, kFirstKey, kGroup, "1.0.0", "O(1)",
     "Moves a key to another database, by default only if that has no such key.",
     "key db [REPLACE]", move},
    {"BLESS", -2, 0, {}, kGroup, "8.12.0", "Depends on the subcommand",
     "Protects keys from eviction.", "", nullptr},
    {"BLESS|SET", 4, kWrite | kDenyOom | kFast, {2, 2, 1}, kGroup, "8.12.0", "O(1)",
     "Protects a key from eviction, until it is removed.", "key NO-EVICT", bless<true>},
    {"BLESS|CLEAR", 4, kWrite | kFast, {2, 2, 1}, kGroup, "8.12.0", "O(1)",
     "Lets a key be evicted again.", "key NO-EVICT", bless<false>},
    {"BLESS|GET", 3, kReadonly | kFast | kKeepsCold, {2, 2, 1}, kGroup, "8.12.0", "O(1)",
     "Tells whether a key is protected from eviction.", "key", bless_get},
    {"OBJECT", -2, 0, {}, kGroup, "2.2.3", "Depends on the subcommand",
     "Looks at how a key is stored.", "", nullptr},
    {"OBJECT|ENCODING", 3, kReadonly, kSecondArgument, kGroup, "2.2.3", "O(1)",
     "Returns how the value of a key is stored.", "key", object_encoding},
    {"OBJECT|FREQ", 3, kReadonly | kKeepsCold, kSecondArgument, kGroup, "4.0.0", "O(1)",
     "Returns how often a key was used lately, on a logarithmic scale.", "key", object_freq},
    {"OBJECT|IDLETIME", 3, kReadonly | kKeepsCold, kSecondArgument, kGroup, "2.2.3", "O(1)",
     "Returns the seconds since a key was last used.", "key", object_idletime},
    {"OBJECT|REFCOUNT", 3, kReadonly, kSecondArgument, kGroup, "2.2.3", "O(1)",
     "Returns the number of references to a key's value.", "key", object_refcount},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kGenericCommands{kRows};

}  // namespace dyno
