// SPDX-License-Identifier: Apache-2.0
//
// Commands that iterate over the keyspace: SCAN, KEYS, RANDOMKEY, and those on whole databases.
// SCAN locks one slot at a time, and a slot with very many keys piece by piece, so that it does not
// hold up other commands. KEYS and DBSIZE show one instant: they lock all slots, and KEYS releases
// each when it has read it, first those that somebody waits for.
//
//   cursor := slot:14 position:32        the position in the slot's table; 0 begins and ends
//
// Any number is a safe cursor: those past the last slot end the iteration. A key that exists from
// the beginning of an iteration to its end is returned exactly once. A slot in which a transaction
// over several owners may yet be undone is visited when that is decided.
#include <algorithm>
#include <climits>
#include <optional>
#include <vector>

#include "engine/base/held_deadline.h"
#include "engine/base/stats.h"
#include "engine/commands/cluster_cursor.h"
#include "engine/commands/swap_keeper.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/flush_scope.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/shown_keys.h"
#include "engine/keyspace/slot_draw.h"
#include "engine/keyspace/value.h"
#include "engine/types/data_type.h"
#include "engine/types/shared/scan_cursor.h"
#include "protocol/glob.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {

// What KEYS has done before it had to wait.
struct KeyWalk {
  std::string names;  // In RESP.
  size_t found = 0;
  std::vector<std::pair<SlotIndex, uint32_t>> left;  // Slots, and positions in them.
};

namespace {

// As in Redis, the empty key matches only the empty pattern and a plain "*", which counts as no
// pattern.
bool key_matches(std::string_view pattern, std::string_view key) {
  return key.empty() ? pattern.empty() : glob_match(pattern, key);
}

constexpr uint64_t kTableEnd = uint64_t{1} << 32;
// Keys visited each time a slot is locked.
constexpr uint32_t kPieceKeys = 256;
// Slots without keys that one call of SCAN may pass, unless it requests more keys than that.
constexpr int64_t kEmptySlots = 1024;
// The same for keys of other databases, which are passed in less than a millisecond.
constexpr int64_t kOtherKeys = 16'384;

// Selects the keys that an iteration returns.
struct KeyFilter {
  explicit KeyFilter(const Context& c) : db(c.db), now_ms(c.now_ms), shown(c.keyspace) {}

  int db;
  int64_t now_ms;
  ShownKeys shown;
  std::optional<std::string_view> pattern;
  std::optional<Type> type;
  bool only_held = false;  // Keys that may have a deadline which an import holds.

  [[nodiscard]] static bool may_be_held(const Entry* entry) {
    return (entry->has_deadline() && is_held_deadline(entry->deadline())) ||
           next_element_deadline(entry) >= 0;
  }
  [[nodiscard]] bool is_live(const Entry* entry) const {
    return entry->db() == db && !entry->is_expired(now_ms) && shown.have(entry);
  }
  [[nodiscard]] bool shows(const Entry* entry) const {
    return is_live(entry) && (!type || entry->type() == *type) &&
           (!only_held || may_be_held(entry)) && (!pattern || key_matches(*pattern, entry->key()));
  }
};

// Calls visit(const Entry*) for about `wanted` keys of all databases from `position` on; returns
// the next position, or kTableEnd at the end. Nothing if the slot is undecided: see
// Executor::is_undecided() for `waits`.
template <class Visit>
std::optional<uint64_t> visit_piece(Context& c, const ShownKeys& shown, SlotIndex index,
                                    uint32_t position, uint32_t wanted, bool waits, Visit&& visit,
                                    bool shows_hidden = false) {
  if (shows_hidden ? shown.are_foreign(tokens_of(index)) : shown.skip(index)) return kTableEnd;
  Slot& slot = c.keyspace.slot(index);
  const auto lock = c.lock_slot(index);
  if (c.executor.is_undecided(c, index, waits)) return std::nullopt;
  if (!c.keyspace.databases().may_have(index, c.db)) return kTableEnd;
  static thread_local std::vector<const Entry*> batch;
  batch.clear();
  uint64_t next = slot.table.scan(position, wanted, [](uint64_t* word) {
    const Entry* entry = EntryTable::node(*word);
    __builtin_prefetch(entry);
    batch.push_back(entry);
  });
  for (const Entry* entry : batch) visit(entry);
  const bool is_all = batch.size() == slot.table.size();
  if (is_all && std::ranges::find(batch, c.db, &Entry::db) == batch.end()) {
    c.keyspace.databases().note_none(index, c.db);
  }
  return is_all ? kTableEnd : next;
}

// The literal text with which all matches of a pattern begin; the whole pattern if it has no
// special characters.
std::string_view literal_prefix(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

// The slot of all matches, if the pattern begins with a hash tag.
std::optional<SlotIndex> slot_of_pattern(const Context& c, std::string_view pattern) {
  std::string_view prefix = literal_prefix(pattern);
  if (hash_tag(prefix, c.keyspace.hash_rule()).size() == prefix.size()) return std::nullopt;
  return c.keyspace.hash(prefix).slot();
}

// --- SCAN.

struct ScanOptions {
  int64_t count = 10;
  KeyFilter filter;
  bool nothing = false;  // The requested type does not exist.
  bool shows_hidden = false;
  bool only_blessed = false;
  uint64_t last_slot = kSlotCount - 1;
  std::optional<SlotIndex> only_slot = {};  // Of CLUSTERSCAN.
};

std::optional<Type> read_type(std::string_view name) {
  for (const DataType* type : all_types()) {
    if (is_word(name, type->name)) return type->type;
  }
  return std::nullopt;
}

bool read_scan_options(Context& c, ScanOptions* options) {
  for (size_t i = 2; i < c.args.size(); i += 2) {
    if (i + 1 == c.args.size()) return c.error(errors::kSyntax), false;
    std::string_view value = c.args[i + 1];
    if (is_word(c.args[i], "COUNT")) {
      auto count = parse_int64(value);
      if (!count) return c.error(errors::kNotInteger), false;
      if (*count < 1) return c.error(errors::kSyntax), false;
      options->count = *count;
    } else if (is_word(c.args[i], "MATCH")) {
      if (value == "*") {
        options->filter.pattern.reset();
      } else {
        options->filter.pattern = value;
      }
    } else if (is_word(c.args[i], "TYPE")) {
      options->filter.type = read_type(value);
      options->nothing = !options->filter.type;
    } else if (is_word(c.args[i], "SLOTS") && is_word(value, "ALL")) {
      options->shows_hidden = true;
    } else if (is_word(c.args[i], "DEADLINES") && is_word(value, "HELD")) {
      options->filter.only_held = true;
    } else if (is_word(c.args[i], "SLOT") && c.spec->name == "CLUSTERSCAN") {
      if (options->only_slot) return c.error("ERR SLOT option can only be specified once"), false;
      const uint64_t slot = parse_uint64(value).value_or(kSlotCount);
      if (slot >= kSlotCount) return c.error("ERR Invalid or out of range slot"), false;
      options->only_slot = static_cast<SlotIndex>(slot);
    } else {
      return c.error(errors::kSyntax), false;
    }
  }
  return true;
}

bool has_blessed_keys(Context& c, SlotIndex index) {
  if (c.keyspace.blessed().count() == 0) return false;
  const auto lock = c.lock_slot(index);
  return c.keyspace.blessed().has_any_in(index);
}

// One call of SCAN: writes the keys it finds to `keys` and returns the next cursor.
uint64_t scan_some(Context& c, const ScanOptions& options, uint64_t cursor, Reply* keys,
                   size_t* found) {
  uint64_t slot = cursor / kTableEnd;
  auto position = static_cast<uint32_t>(cursor);
  uint64_t last_slot = options.last_slot;
  if (options.filter.pattern) {
    if (auto only = slot_of_pattern(c, *options.filter.pattern)) {
      if (slot < *only) slot = *only, position = 0;
      last_slot = *only;
    }
  }
  if (c.db >= c.keyspace.database_end()) return 0;
  // A small database is returned in one call, however sparse its slots are.
  bool whole = c.keyspace.key_count(c.session.db) <= options.count;
  int64_t visited = 0;
  int64_t empty_slots = whole ? kSlotCount : std::max(kEmptySlots, options.count);
  int64_t other_keys = std::max(kOtherKeys, options.count);
  while (slot <= last_slot && (whole || visited < options.count) && empty_slots > 0 &&
         other_keys > 0) {
    const auto index = static_cast<SlotIndex>(slot);
    if (options.only_blessed && !has_blessed_keys(c, index)) {
      ++slot;
      position = 0;
      continue;
    }
    int64_t before = visited;
    auto wanted = static_cast<uint32_t>(
        std::clamp<int64_t>(whole ? kPieceKeys : options.count - visited, 1, kPieceKeys));
    const bool waits = slot * kTableEnd + position == cursor;
    const std::optional<uint64_t> next = visit_piece(
        c, options.filter.shown, index, position, wanted, waits,
        [&](const Entry* entry) {
          entry->db() == options.filter.db ? ++visited : --other_keys;
          if (!options.filter.shows(entry)) return;
          if (options.only_blessed && !c.keyspace.blessed().has(index, c.db, entry->key())) return;
          keys->bulk(entry->key());
          ++*found;
        },
        options.shows_hidden);
    if (!next) break;
    if (*next < kTableEnd) {
      position = static_cast<uint32_t>(*next);
      continue;
    }
    empty_slots -= visited == before;
    ++slot;
    position = 0;
  }
  return slot > last_slot ? 0 : slot * kTableEnd + position;
}

// Replies with some keys, and with text_of(the next cursor).
template <class TextOf>
void reply_page(Context& c, const ScanOptions& options, uint64_t cursor, TextOf&& text_of) {
  ByteBuffer bytes;
  Reply keys(&bytes, c.reply.version());
  size_t found = 0;
  uint64_t next = options.nothing ? 0 : scan_some(c, options, cursor, &keys, &found);
  if (c.session.awaits_disk) return;
  c.reply.array(2);
  c.reply.bulk(text_of(next));
  c.reply.array(found);
  c.reply.raw(bytes.view());
}

std::string cursor_digits(uint64_t cursor) {
  return std::to_string(cursor);
}

void scan(Context& c) {
  auto cursor = parse_cursor(c.args[1]);
  if (!cursor) return c.error(errors::kInvalidCursor);
  ScanOptions options{.filter = KeyFilter(c)};
  if (read_scan_options(c, &options)) reply_page(c, options, *cursor, cursor_digits);
}

void bless_scan(Context& c) {
  constexpr int64_t kBlessedCountDefault = 1024;
  const auto cursor = parse_cursor(c.args[2]);
  if (!cursor) return c.error(errors::kInvalidCursor);
  const bool has_count = c.args.size() == 6 && is_word(c.args[4], "COUNT");
  if (!is_word(c.args[3], kNoEvict) || (c.args.size() != 4 && !has_count))
    return c.error(errors::kSyntax);
  ScanOptions options{.count = kBlessedCountDefault, .filter = KeyFilter(c), .only_blessed = true};
  if (has_count && !read_integer(c, c.args[5], &options.count)) return;
  if (options.count < 1)
    return c.error("ERR value is out of range, value must between 1 and 9223372036854775807");
  reply_page(c, options, *cursor, cursor_digits);
}

// The first call only returns a cursor. Each further one scans the slots from its cursor's on, as
// far as this node shows them.
void cluster_scan(Context& c) {
  if (!c.keyspace.is_redis_cluster())
    return c.error("ERR This instance has cluster support disabled");
  const std::optional<ClusterCursor> from = ClusterCursor::read(c.args[1], c.keyspace);
  if (!from && c.args[1] != "0") return c.error("ERR Invalid cursor");
  ScanOptions options{.filter = KeyFilter(c)};
  if (!read_scan_options(c, &options)) return;
  std::optional<SlotIndex>& only = options.only_slot;
  if (from && only && from->slot != *only)
    return c.error("ERR Cursor slot mismatch with SLOT argument");
  const auto tagged =
      options.filter.pattern ? slot_of_pattern(c, *options.filter.pattern) : std::nullopt;
  const bool has_none = options.nothing || (tagged && only && tagged != only);
  if (tagged) only = tagged;
  if (has_none || !from || from->slot != only.value_or(from->slot)) {
    options.nothing = true;
    return reply_page(c, options, 0, [&](uint64_t) {
      return has_none ? "0" : ClusterCursor{only.value_or(0)}.text(c.keyspace);
    });
  }
  const ShownKeys& shown = options.filter.shown;
  if (shown.skip(from->slot)) return c.error("TRYAGAIN the slot of the cursor is at another node");
  uint64_t& last = options.last_slot;
  for (last = from->slot;
       !only && last + 1 < kSlotCount && !shown.skip(static_cast<SlotIndex>(last + 1));)
    ++last;
  reply_page(c, options, from->slot * kTableEnd + from->position, [&](uint64_t next) {
    if (next == 0 && (only || last + 1 == kSlotCount)) return std::string("0");
    if (next == 0) next = (last + 1) * kTableEnd;
    return ClusterCursor{static_cast<SlotIndex>(next / kTableEnd), static_cast<uint32_t>(next)}
        .text(c.keyspace);
  });
}

// --- KEYS, RANDOMKEY, DBSIZE.

void keys_exact(Context& c, std::string_view name, const KeyFilter& filter) {
  KeyHash hash = c.keyspace.hash(name);
  const auto lock = c.lock_slot(hash.slot());
  if (c.executor.is_undecided(c, hash.slot(), /*waits=*/true)) return;
  const uint64_t* word = c.keyspace.find_word(hash, c.db, name);
  bool found =
      !filter.shown.skip(hash.slot()) && word != nullptr && filter.is_live(EntryTable::node(*word));
  c.reply.array(found ? 1 : 0);
  if (found) c.reply.bulk(name);
}

void keys(Context& c) {
  std::string_view pattern = c.args[1];
  KeyFilter filter(c);
  if (literal_prefix(pattern).size() == pattern.size()) return keys_exact(c, pattern, filter);
  if (pattern != "*") filter.pattern = pattern;
  const size_t begun = c.reply.begin();
  std::shared_ptr<KeyWalk> kept = std::exchange(c.session.attempts.walk, nullptr);
  const bool goes_on = kept != nullptr;
  if (!goes_on) kept = std::make_shared<KeyWalk>();
  KeyWalk& walk = *kept;
  const auto visit_slot = [&](SlotIndex index, uint32_t position) {
    for (uint64_t at = position; at < kTableEnd;) {
      position = static_cast<uint32_t>(at);
      const auto next = visit_piece(c, filter.shown, index, position, kPieceKeys, /*waits=*/true,
                                    [&](const Entry* entry) {
                                      if (!filter.shows(entry)) return;
                                      c.reply.bulk(entry->key());
                                      ++walk.found;
                                    });
      if (!next) walk.left.emplace_back(index, position);
      at = next.value_or(kTableEnd);
    }
  };
  const auto visit_locked = [&](SlotIndex index) {
    const bool held_all = std::exchange(c.holds_all, true);
    visit_slot(index, 0);
    c.holds_all = held_all;
  };
  if (goes_on) {
    for (const auto& [index, position] : std::exchange(walk.left, {})) visit_slot(index, position);
  } else if (const auto only = slot_of_pattern(c, pattern)) {
    const auto lock = c.lock_slot(*only);
    visit_locked(*only);
  } else if (c.holds_all) {
    for (SlotIndex i = 0; i < kSlotCount; ++i) visit_slot(i, 0);
  } else {
    if (!c.executor.lock_for_instant(c)) return;
    c.keyspace.sweep().release_after(visit_locked);
  }
  if (walk.left.empty()) {
    c.reply.raw(walk.names);
    return c.reply.finish_array(begun, walk.found);
  }
  walk.names += c.reply.since(begun);
  c.reply.rewind(begun);
  c.session.attempts.walk = std::move(kept);
}

// Counts the keys of the client's database, as far as they are shown.
int64_t count_keys(Context& c, const ShownKeys& shown) {
  if (shown.are_all()) return c.keyspace.key_count(c.session.db);
  const bool counts_all = c.keyspace.is_alone(c.session.db);
  int64_t count = 0;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    if (shown.skip(index)) continue;
    Slot& slot = c.keyspace.slot(index);
    const auto lock = c.lock_slot(index);
    const bool has_all = shown.have_all_of(index);
    if (counts_all && has_all) {
      count += static_cast<int64_t>(slot.table.size());
      continue;
    }
    (void)slot.table.for_each([&](const uint64_t* word) {
      const Entry* entry = EntryTable::node(*word);
      count += entry->db() == c.db && (has_all || shown.have(entry));
      return true;
    });
  }
  return count;
}

// Replies with a random key of the slot, if it is a live key of the database.
bool reply_random(Context& c, SlotIndex index, const KeyFilter& filter, SlotDraw* slots) {
  if (filter.shown.skip(index)) return false;
  Slot& slot = c.keyspace.slot(index);
  const auto lock = c.lock_slot(index);
  if (c.executor.is_undecided(c, index, /*waits=*/false)) return false;
  const uint64_t* word = slot.table.random([&] { return c.random(); });
  if (word == nullptr) slots->miss();
  if (word == nullptr || !filter.is_live(EntryTable::node(*word))) return false;
  c.reply.bulk(EntryTable::node(*word)->key());
  return true;
}

// Replies with the first live key of the database in the slot, or waits for the slot.
bool reply_first(Context& c, SlotIndex index, const KeyFilter& filter) {
  if (filter.shown.skip(index)) return false;
  Slot& slot = c.keyspace.slot(index);
  const auto lock = c.lock_slot(index);
  if (c.executor.is_undecided(c, index, /*waits=*/true)) return true;
  if (!c.keyspace.databases().may_have(index, c.db)) return false;
  return !slot.table.for_each([&](const uint64_t* word) {
    const Entry* entry = EntryTable::node(*word);
    if (!filter.is_live(entry)) return true;
    c.reply.bulk(entry->key());
    return false;
  });
}

void randomkey(Context& c) {
  constexpr int kDraws = 64;
  static thread_local SlotDraw slots;
  KeyFilter filter(c);
  if (c.keyspace.key_count(c.session.db) == 0) return c.reply.null();
  for (int i = 0; i < kDraws; ++i) {
    auto index = slots.draw(c.keyspace, SlotDraw::Of::kAll, c.random(), c.now_ms);
    if (!index) break;
    if (reply_random(c, *index, filter, &slots)) return;
  }
  // There are few live keys among many others: take the next one after a random slot.
  uint64_t start = c.random();
  for (uint64_t i = 0; i < kSlotCount; ++i) {
    if (reply_first(c, static_cast<SlotIndex>((start + i) % kSlotCount), filter)) return;
  }
  c.reply.null();
}

void dbsize(Context& c) {
  const ShownKeys shown(c.keyspace);
  // A flush keeps slots locked while it empties them.
  c.keyspace.sweep().await();
  // It would have to look at the keys, and holds up others for no longer than one slot takes.
  if (c.holds_all || !shown.are_all()) return c.reply.integer(count_keys(c, shown));
  if (!c.executor.lock_for_instant(c)) return;
  const int64_t count = c.keyspace.key_count(c.session.db);
  c.keyspace.unlock_all();
  c.reply.integer(count);
}

// --- Whole databases.

enum class FlushMode : uint8_t { kUnsaid, kAsync, kSync };

bool read_flush_mode(Context& c, FlushMode* mode) {
  if (c.args.size() == 1) {
    *mode = FlushMode::kUnsaid;
  } else if (c.args.size() == 2 && is_word(c.args[1], "ASYNC")) {
    *mode = FlushMode::kAsync;
  } else if (c.args.size() == 2 && is_word(c.args[1], "SYNC")) {
    *mode = FlushMode::kSync;
  } else {
    c.error(errors::kSyntax);
    return false;
  }
  return true;
}

// The slots in which consumers wait for a stream that is gone. All slots are locked.
std::vector<SlotIndex> slots_to_answer(Keyspace& keyspace) {
  std::vector<SlotIndex> changed;
  for (SlotIndex i = 0; i < kSlotCount; ++i) {
    const Slot& slot = keyspace.slot(i);
    if (slot.side != nullptr && slot.side->has_changed()) changed.push_back(i);
  }
  return changed;
}

// Flushes a database, or all with -1. SYNC replies when the memory is free; without an option, the
// command frees memory for about a millisecond.
void flush(Context& c, int db) {
  constexpr int64_t kUnsaidUs = 1000;
  FlushMode mode;
  if (!read_flush_mode(c, &mode)) return;
  if (!c.holds_all) c.keyspace.lock_all();
  if (c.records()) {
    int physical = db < 0 ? -1 : c.keyspace.physical_db(db);
    if (!c.holds_all) c.effects->begin_command(c.now_ms);
    c.effects->record({.kind = EffectKind::kFlush, .db = physical});
  }
  const bool is_counted = !FlushScope::is_limited() && c.keyspace.defer_flush(db);
  c.executor.note_write_of_all();
  stats().changes.add();
  c.reply.ok();
  if (c.holds_all) return c.keyspace.sweep().finish();
  if (c.records()) c.effects->commit();
  std::vector<SlotIndex> changed = slots_to_answer(c.keyspace);
  c.keyspace.unlock_all();
  if (!changed.empty()) c.executor.run_under_locks(std::move(changed), false, c.now_ms, [] {});
  if (mode == FlushMode::kAsync) return;
  if (mode == FlushMode::kSync || !is_counted) c.keyspace.sweep().await();
  if (mode == FlushMode::kSync) return c.keyspace.reclaimer().finish();
  static_cast<void>(c.keyspace.reclaimer().run(kUnsaidUs));
}

void flushdb(Context& c) {
  flush(c, c.session.db);
}
void flushall(Context& c) {
  flush(c, -1);
}

// Moves the clients that wait for a key in one of the two databases to the other, where the key may
// already exist.
void swap_sides(Context& c, int a, int b) {
  std::vector<Waiter*> waiters;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    Slot& slot = c.keyspace.slot(static_cast<SlotIndex>(i));
    if (slot.side == nullptr) continue;
    const auto exists = [&](int db, std::string_view key) {
      return slot.table.find(position_in_slot(c.keyspace.hash(key).inner, db), {key, db}) !=
             nullptr;
    };
    slot.side->swap_dbs(a, b, exists, &waiters);
  }
  // A client that waits for several keys may have been added several times.
  std::sort(waiters.begin(), waiters.end());
  waiters.erase(std::unique(waiters.begin(), waiters.end()), waiters.end());
  for (Waiter* waiter : waiters) waiter->db = waiter->db == a ? b : a;
}

void swapdb(Context& c) {
  if (c.keyspace.is_redis_cluster()) return c.error("ERR SWAPDB is not allowed in cluster mode");
  if (c.records() && c.effects->refuses_swap() && !swap_keeper()) {
    return c.error("ERR SWAPDB is not possible on a node of a ring");
  }
  auto is_int = [](const std::optional<int64_t>& n) { return n && *n >= INT_MIN && *n <= INT_MAX; };
  auto first = parse_int64(c.args[1]);
  if (!is_int(first)) return c.error("ERR invalid first DB index");
  auto second = parse_int64(c.args[2]);
  if (!is_int(second)) return c.error("ERR invalid second DB index");
  for (int64_t db : {*first, *second}) {
    if (const std::string why = c.executor.refuse_database(db); !why.empty()) return c.error(why);
  }
  auto a = static_cast<int>(*first);
  auto b = static_cast<int>(*second);
  if (a != b) {
    const std::string error = swap_keeper() ? swap_keeper()(a, b) : "";
    if (!error.empty()) return c.error(error);
    c.keyspace.swap_dbs(a, b);
    swap_sides(c, c.keyspace.physical_db(a), c.keyspace.physical_db(b));
  }
  stats().changes.add();
  c.reply.ok();
}

constexpr auto kGroup = CommandGroup::kGeneric;
constexpr auto kServer = CommandGroup::kServer;
constexpr std::string_view kFlushComplexity =
    "O(1), and O(N) in the background with N the number of keys removed; at once inside a "
    "transaction or script on a ring or a durable node";

// clang-format off
const CommandSpec kRows[] = {
    {"SCAN", -2, kReadonly | kLocksItself, {}, kGroup, "2.8.0",
     "O(COUNT) a call, O(N) for all with N the number of keys",
     "Returns some of the keys and the cursor that goes on from there.",
     "cursor [MATCH pattern] [COUNT count] [TYPE type]", scan},
    {"BLESS|SCAN", -4, kReadonly | kLocksItself, {}, kGroup, "8.12.0",
     "O(COUNT) a call, O(N) for all with N the keys in the slots of protected keys",
     "Returns some of the keys that are protected from eviction, and a cursor.",
     "cursor NO-EVICT [COUNT count]", bless_scan},
    {"CLUSTERSCAN", -2, kReadonly | kLocksItself, {}, kGroup, "9.1.0",
     "O(COUNT) a call, O(N) for all with N the number of keys",
     "Returns some keys of a ring that acts as a Redis Cluster, and a cursor. A command of Valkey.",
     "cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]", cluster_scan},
    {"KEYS", 2, kReadonly | kDangerous | kLocksItself, {}, kGroup, "1.0.0",
     "O(N) with N the number of keys", "Returns all keys whose names match a pattern.", "pattern",
     keys},
    {"RANDOMKEY", 1, kReadonly | kLocksItself, {}, kGroup, "1.0.0", "O(1)",
     "Returns the name of some key.", "", randomkey},
    {"DBSIZE", 1, kReadonly | kFast | kLocksItself, {}, kServer, "1.0.0", "O(1)",
     "Counts the keys of the database.", "", dbsize},
    {"FLUSHDB", -1, kWrite | kDangerous | kLocksItself, {}, kServer, "1.0.0", kFlushComplexity,
     "Removes all keys of the database.", "[ASYNC | SYNC]", flushdb},
    {"FLUSHALL", -1, kWrite | kDangerous | kLocksItself, {}, kServer, "1.0.0", kFlushComplexity,
     "Removes all keys of all databases.", "[ASYNC | SYNC]", flushall},
    {"SWAPDB", 3, kWrite | kFast | kDangerous | kLocksAll, {}, kServer, "4.0.0", "O(1)",
     "Exchanges two databases, for all clients at once.", "index1 index2", swapdb},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kScanCommands{kRows};

}  // namespace dyno
