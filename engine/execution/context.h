// SPDX-License-Identifier: Apache-2.0
//
// What a command's body works with while it runs: arguments, reply, time, and its keys.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/error_counts.h"
#include "engine/base/errors.h"
#include "engine/base/limits.h"
#include "engine/base/replication.h"
#include "engine/execution/key_events.h"
#include "engine/execution/session.h"
#include "engine/keyspace/effect.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/keyspace.h"
#include "protocol/resp_reply.h"

namespace dyno {

struct CommandSpec;
class Executor;
struct LockSet;
struct Waiter;

// One command's execution. Lives on the stack of the thread that runs it.
struct Context {
  Executor& executor;
  Keyspace& keyspace;
  const Limits& limits;
  Session& session;
  Reply& reply;
  const CommandSpec* spec = nullptr;
  Args args;           // args[0] is the command's name; for a subcommand, its container's.
  int64_t now_ms = 0;  // Unix time; the same for all commands of a transaction.
  int db = 0;          // Physical database of the session at the time.
  // Its number in a transaction or script, from 1 on; these have that of the command at hand.
  uint32_t ordinal = 0;
  EffectRecorder* effects = nullptr;
  bool in_exec = false;        // Part of EXEC: a blocking command answers as if timed out.
  bool in_script = false;      // Called by a script; in_exec then, too.
  bool may_run_again = false;  // It is of a script that may yet begin anew.
  bool holds_all = false;      // Every slot is locked by this command.
  bool no_touch = false;       // Its accesses do not update keys' clocks.
  bool failed = false;         // An error reply was given.
  LockSet* locks = nullptr;    // For commands that may lock more slots.
  bool begins_anew = false;    // To be run again under all locks; nothing has changed.
  bool replaces = false;       // The key that it creates replaces one of the same name.
  // Hash of the first key, made by the executor.
  std::string_view hashed_key;
  KeyHash hashed{};

  [[nodiscard]] KeyHash hash(std::string_view key) const {
    return key.data() == hashed_key.data() && key.size() == hashed_key.size() ? hashed
                                                                              : keyspace.hash(key);
  }
  // For commands that lock slots themselves (kLocksItself): the lock is empty when the command
  // holds all of them.
  [[nodiscard]] std::unique_lock<SlotLock> lock_slot(SlotIndex index) const {
    SlotLock& lock = keyspace.slot(index).lock;
    return holds_all ? std::unique_lock(lock, std::defer_lock) : std::unique_lock(lock);
  }
  // The command's changes are recorded in `effects`.
  [[nodiscard]] bool records() const { return kHasReplication && effects != nullptr; }
  // What is past its deadline is only hidden from the command: see Keyspace::keep_expired().
  [[nodiscard]] bool leaves_expired() const;
  // Answers with an error ("ERR ...") and counts it.
  void error(std::string_view text) {
    failed = true;
    count_error(text);
    reply.error(text);
  }
  // Fresh random bits, uniform.
  [[nodiscard]] uint64_t random();
};

// Reads an integer argument. Answers with an error and returns false when `text` is not one.
[[nodiscard]] bool read_integer(Context& context, std::string_view text, int64_t* value);
// Reads an argument that Redis keeps in an int, such as a database number; answers with an error
// when it does not fit.
[[nodiscard]] std::optional<int> read_int(Context& context, std::string_view text);

// Whether every node of the ring speaks this version of the peer protocol, which the `things` that
// the command would store need. Answers with an error if not.
[[nodiscard]] bool may_store(Context& context, uint16_t version, std::string_view things);

// One key of the running command, found in its slot. The slot is locked. A key past its deadline is
// removed on sight. A Key stays valid while its own mutators change the table; any other change of
// the slot's table makes it stale until find() is called. Two Key objects for different keys may
// share a slot: insertions and removals through one make the other stale, so call find() on the
// other before its next use.
class Key {
 public:
  enum class Use : uint8_t {
    kRead,     // Counts a hit or miss and marks the entry as used.
    kWrite,    // Marks it as used.
    kPeek,     // Neither counts nor marks. The key may be cold: then its value must not be read.
    kReplace,  // As kPeek, for a key that is only tested for existence or replaced.
  };

  Key(Context& context, std::string_view name, Use use);
  // In another database, given by its physical number.
  Key(Context& context, std::string_view name, Use use, int db);

  [[nodiscard]] bool exists() const { return word_ != nullptr; }
  // The value is on disk, or paged (paging/pager.h). Only for a key that exists.
  [[nodiscard]] bool is_cold() const { return EntryTable::flags(*word_) & kWordCold; }
  [[nodiscard]] Entry* entry() const { return EntryTable::node(*word_); }
  [[nodiscard]] Type type() const { return entry()->type(); }
  [[nodiscard]] bool is(Type type) const { return exists() && entry()->type() == type; }
  // True when the key may be used as `type`: missing or of that type. Otherwise answers WRONGTYPE.
  [[nodiscard]] bool allows(Type type) {
    if (!exists() || entry()->type() == type) [[likely]]
      return true;
    context_.error(errors::kWrongType);
    return false;
  }
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] int db() const { return db_; }
  [[nodiscard]] Context& context() const { return context_; }
  [[nodiscard]] Slot& slot() const { return slot_; }
  [[nodiscard]] uint64_t* word() const { return word_; }

  // Looks the key up again after other changes of the slot's table.
  void find();

  // --- Changes of the table. They neither record effects nor signal: the types' mutators do.

  // Stores the new address of an entry that a resize has moved.
  void moved(Entry* entry) { EntryTable::set_node(word_, entry); }
  // Puts a fresh entry under this key and frees the one that was there, if any. The fresh entry has
  // its own deadline (or none).
  void put(Entry* fresh);
  // Takes the key out of the table without recording an effect; see erase().
  void drop();
  // Takes the entry out of the table without freeing it, e.g. to put it under another name.
  [[nodiscard]] Entry* take();

  // --- Changes that are complete: recorded as effects.

  // Removes the key: DEL, or a deadline set in the past.
  void erase();
  // Removes the key after its last element, whose own erasure has been recorded.
  void erase_empty();
  // Drops the key, if it exists: a new value is about to be built under its name.
  void begin_anew();
  // Milliseconds of Unix time; -1 removes the deadline.
  void set_deadline(int64_t at_ms);
  [[nodiscard]] int64_t deadline() const {
    return exists() && entry()->has_deadline() ? entry()->deadline() : -1;
  }

  // Whether it is exempt from eviction (blessed_keys.h). A value that follows begin_anew() keeps
  // that.
  [[nodiscard]] bool is_blessed() const { return context_.keyspace.is_blessed(db_, name_); }
  // The key exists. Does nothing if it is so already.
  void set_blessed(bool is_blessed);

  // Reports that the key changed: wakes its watchers and waiters, counts a change, and publishes
  // the event, by default the command's own (key_events.h). Every command calls it once for each
  // key it changed, after the change.
  void changed();
  void changed(const KeyEvent& event);
  // Marks the key, if it exists, as used at the context's time.
  void touch();
  // Publishes a further event without reporting a change.
  void tell(const KeyEvent& event) const {
    if (context_.keyspace.told_events() & event.kind) [[unlikely]]
      publish(event);
  }
  // Counts a hit or a miss, for a key that was only peeked at.
  void count_lookup() const;

  // Whether this key's effects are recorded; record() does nothing otherwise.
  [[nodiscard]] bool records() const { return context_.records(); }
  void record(EffectKind kind, std::string_view element = {}, std::string_view value = {},
              int64_t position = 0, int64_t count = 0) {
    if (records()) [[unlikely]]
      record_parts(kind, element, value, position, count);
  }
  // The same with all parts; fills in the key and its database. Only when records().
  [[gnu::cold]] void record(Effect effect);

 private:
  void locate(Use use);
  [[gnu::noinline]] void expire();
  [[gnu::noinline]] void touch_and_sample();
  [[gnu::cold]] void publish(const KeyEvent& event) const;
  [[gnu::cold]] void publish_change(const KeyEvent* event) const;
  void signal();
  [[gnu::cold]] void record_parts(EffectKind kind, std::string_view element, std::string_view value,
                                  int64_t position, int64_t count);

  Context& context_;
  std::string_view name_;
  int db_;
  uint32_t position_;
  Slot& slot_;
  uint64_t* word_ = nullptr;
  bool is_hidden_ = false;  // See Context::leaves_expired().
  bool inherits_blessing_ = false;
};

}  // namespace dyno
