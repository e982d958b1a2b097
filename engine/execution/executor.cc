// SPDX-License-Identifier: Apache-2.0
#include "engine/execution/executor.h"

#include <algorithm>
#include <chrono>

#include "engine/base/error_counts.h"
#include "engine/base/stats.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command_names.h"
#include "engine/execution/lock_set.h"
#include "engine/execution/named_databases.h"
#include "engine/execution/permissions.h"
#include "engine/execution/subcommands.h"
#include "engine/keyspace/key_tracker.h"
#include "engine/keyspace/value.h"
#include "protocol/byte_buffer.h"
#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/words.h"
#if defined(__x86_64__)
#include <x86intrin.h>
#endif

namespace dyno {
namespace {

uint64_t cycles() {
#if defined(__x86_64__)
  return __rdtsc();
#else
  return static_cast<uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
#endif
}

std::string wrong_number_of_arguments(const std::string& name) {
  return "ERR wrong number of arguments for '" + name + "' command";
}

bool is_queued_for_ring(const Session& session, const CommandSpec& spec) {
  return session.queues_for_ring && session.in_multi && !(spec.flags & kControlsMulti);
}

// Exactly one key, the first argument: the usual case, locked without any bookkeeping.
bool has_one_key(const CommandSpec& spec, Args args) {
  if (spec.find_keys != nullptr || spec.keys.first != 1) return false;
  if (spec.flags & (kLocksAll | kLocksItself)) return false;
  if (spec.keys.last == 1) return spec.locks_all == nullptr || !spec.locks_all(args);
  return spec.keys.last == -1 && static_cast<int>(args.size()) == 1 + spec.keys.step;
}

bool only_removes(const CommandSpec& spec) {
  return spec.name == "DEL" || spec.name == "UNLINK" || spec.name == "FLUSHALL" ||
         spec.name == "FLUSHDB";
}

}  // namespace

Executor::Executor(Keyspace& keyspace, const CommandTable& commands, const Limits& limits)
    : keyspace_(keyspace), commands_(commands), limits_(limits) {}

int Executor::database_count() const {
  return keyspace_.is_redis_cluster() ? 1 : static_cast<int>(limits_.databases);
}

std::string Executor::refuse_database(int64_t db) const {
  return db < 0 || db >= limits_.databases ? std::string(errors::kDbRange) : "";
}

std::string Executor::refuse_databases(const CommandSpec& spec, Args args) const {
  for (const NamedDatabase& named : named_databases(spec, args)) {
    if (std::string refusal = refuse_database(named.db); !refusal.empty()) return refusal;
  }
  return "";
}

bool Executor::make_room() {
  return make_room_ == nullptr || make_room_(make_room_argument_);
}

bool Executor::refuse(Session& session, const CommandSpec* spec, Args args, Reply& reply) {
  std::string text;
  if (spec == nullptr) {
    text = unknown_command(args);
  } else if (spec->is_container() && args.size() >= 2) {
    // DEBUG words its errors differently.
    text = spec->name == "DEBUG" ? wrong_subcommand(args)
                                 : "ERR unknown subcommand '" + std::string(echo(args[1])) +
                                       "'. Try " + std::string(spec->name) + " HELP.";
  } else if (!spec->has_arity(args)) {
    text = wrong_number_of_arguments(to_lower(spec->name));
  } else if (!session.authenticated && !(spec->flags & kNoAuth)) {
    text = "NOAUTH Authentication required.";
  } else if (session.in_multi && (spec->flags & kNoMulti)) {
    text = "ERR Command not allowed inside a transaction";
  } else if (is_limited(session) &&
             !(text = permission_error(session, *spec, args, Permissions::When::kComes)).empty()) {
    // permission_error() has set the text.
  } else if (refuses_writes_.load(std::memory_order_relaxed) && is_writing(session, *spec, args) &&
             !is_queued_for_ring(session, *spec) && !(spares_removals_ && only_removes(*spec))) {
    std::lock_guard lock(refusal_mutex_);
    text = write_refusal_;
  } else if (limits_.has_names_on_disk != 0 && has_overlong_name(limits_, *spec, args)) {
    text = errors::kOverlongName;
  } else if (limits_.maxmemory_bytes > 0 && lacks_memory(session, *spec)) {
    text = errors::kOutOfMemory;
  } else if (session.is_restricted() && !(spec->flags & kWhileSubscribed)) {
    text = "ERR Can't execute '" + to_lower(spec->name) +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
           "context";
  } else {
    return false;
  }
  if (spec != nullptr && spec->name == "EXEC") {
    constexpr std::string_view kGeneric = "ERR ";
    std::string_view reason = text;
    if (reason.starts_with(kGeneric)) reason.remove_prefix(kGeneric.size());
    text = "EXECABORT Transaction discarded because of: " + std::string(reason);
  }
  count_error(text);
  reply.error(text);
  if (observer_ != nullptr)
    spec != nullptr ? observer_->on_rejected(*spec) : observer_->on_unknown();
  return true;
}

bool is_writing(const Session& session, const CommandSpec& spec, Args args) {
  if (spec.name != "EXEC") return spec.writes(args);
  return std::any_of(session.queue.begin(), session.queue.end(),
                     [](const QueuedCommand& queued) { return queued.spec->writes(queued.args); });
}

bool has_overlong_name(const Limits& limits, const CommandSpec& spec, Args args) {
  constexpr int64_t kShareOfMemory = 128;
  constexpr int64_t kAlwaysBytes = 64 << 10;
  const int64_t memory_bytes = limits.maxmemory_bytes;
  if (memory_bytes == 0 || limits.has_names_on_disk == 0 || !(spec.flags & kWrite)) return false;
  const auto is_long = [&](std::string_view word) {
    return std::ssize(word) > std::max(memory_bytes / kShareOfMemory, kAlwaysBytes);
  };
  if (std::none_of(args.begin(), args.end(), is_long) || only_removes(spec)) return false;
  if (spec.flags & kRunsScript) return false;  // Each of its calls is checked.
  if (spec.name.starts_with("RENAME")) return is_long(args.back());
  std::vector<int> keys;
  return CommandTable::key_indexes(spec, args, &keys) &&
         std::ranges::any_of(keys, [&](int i) { return is_long(args[static_cast<size_t>(i)]); });
}

bool may_replicate(const CommandSpec& spec) {
  return spec.name == "PUBLISH" || spec.name == "SPUBLISH" || spec.name == "PFCOUNT";
}

void Executor::set_write_refusal(std::string text, bool spares_removals) {
  std::lock_guard lock(refusal_mutex_);
  spares_removals_.store(spares_removals);
  write_refusal_ = std::move(text);
  refuses_writes_.store(!write_refusal_.empty());
}

// Eviction runs before every command. If it cannot make room, commands that may need memory are
// refused; queuing in MULTI needs memory, too.
bool Executor::lacks_memory(Session& session, const CommandSpec& spec) {
  session.lacks_memory = !make_room();
  if (!session.lacks_memory || is_queued_for_ring(session, spec)) return false;
  if (spec.name == "EXEC") return session.multi_needs_memory;
  return (spec.flags & kDenyOom) || (session.in_multi && !(spec.flags & kControlsMulti));
}

void Executor::run(Session& session, Args args, Reply& reply, int64_t now_ms,
                   const Prefetch* prefetch) {
  const CommandSpec* spec = commands_.find(args);
  stats().commands.add();
  session.last_command = spec;
  session.awaits_disk = false;
  session.awaits_lock = 0;
  if (refuse(session, spec, args, reply)) [[unlikely]] {
    stats().errors.add();
    session.attempts = {};
    if (session.in_multi) session.multi_failed = true;
    if (spec != nullptr && spec->name == "EXEC") end_multi(session);
    if (session.tracks_keys) keyspace_.tracker()->note_refused(session);
    return;
  }
  if (session.in_multi && !(spec->flags & kControlsMulti)) [[unlikely]] {
    queue(session, *spec, args, reply);
    return;
  }
  Context context{*this, keyspace_, limits_, session, reply};
  context.spec = spec;
  context.args = args;
  context.now_ms = now_ms;
  context.effects = recorder();
  if (context.records()) [[unlikely]]
    context.now_ms = context.effects->now_ms(now_ms);
  context.no_touch = session.no_touch;
  if (prefetch != nullptr) {
    context.hashed_key = args[1];
    context.hashed = prefetch->hash;
  }
  call(context);
  if (!session.awaits_disk) [[likely]] {
    session.attempts = {};
  } else {
    stats().commands.add(-1);
    if (session.tracks_keys) keyspace_.tracker()->note_postponed(session);
  }
}

void Executor::queue(Session& session, const CommandSpec& spec, Args args, Reply& reply) {
  QueuedCommand queued;
  queued.spec = &spec;
  queued.storage.assign(args.begin(), args.end());
  queued.args.assign(queued.storage.begin(), queued.storage.end());
  queued.bytes = sizeof(QueuedCommand);
  for (const std::string& arg : queued.storage) queued.bytes += sizeof(std::string) + arg.size();
  session.queue_bytes += queued.bytes;
  session.multi_needs_memory |= (spec.flags & kDenyOom) != 0;
  if (spec.name == "SELECT") {
    for (const NamedDatabase& named : named_databases(spec, args)) session.queued_db = named.db;
  }
  session.queue.push_back(std::move(queued));
  reply.simple("QUEUED");
}

void Executor::end_multi(Session& session) {
  session.in_multi = false;
  session.multi_failed = false;
  session.multi_needs_memory = false;
  session.queue.clear();
  session.queue.shrink_to_fit();
  session.queue_bytes = 0;
  session.queued_db = -1;
  unwatch(session);
}

void Executor::call(Context& context) {
  const CommandSpec& spec = *context.spec;
  if (context.session.tracks_keys) [[unlikely]]
    keyspace_.tracker()->note_command(context.session, spec, context.args, /*is_inner=*/false);
  const ChangeBatch changes(keyspace_.tracker());
  uint64_t started = cycles();
  const size_t reply_begun = context.reply.begin();
  context.db = keyspace_.physical_db(context.session.db);
  if (has_one_key(spec, context.args) && !context.session.takes_turn) [[likely]] {
    context.hashed = context.hash(context.args[1]);
    context.hashed_key = context.args[1];
    Slot& slot = keyspace_.slot(context.hashed.slot());
    if (!slot.lock.try_lock() && !await_slot(context, context.hashed.slot())) [[unlikely]] {
      // It has its error.
    } else if (slot.side == nullptr && context.db == keyspace_.physical_db(context.session.db))
        [[likely]] {
      context.effects = recorder();  // A tap may have come or gone before the lock.
      if ((key_locks_ != nullptr && is_locked_out(context)) ||
          (cold_gate_ != nullptr &&
           cold_gate_->holds_command(context, context.db, /*awaits_pages=*/true))) [[unlikely]] {
        slot.lock.unlock();
      } else {
        announce(context);
        if (!context.records()) [[likely]] {
          spec.body(context);
        } else {
          run_body(context);
          context.effects->commit();
        }
        slot.lock.unlock();
        if (std::exchange(context.begins_anew, false)) [[unlikely]] {
          context.session.attempts.told_commands = 1;
          run_locked(context);
        }
      }
    } else {
      slot.lock.unlock();
      run_locked(context);
    }
  } else if (spec.keys.first == 0 && !(spec.flags & kLocksAll) &&
             (spec.find_keys == nullptr || (spec.flags & kControlsMulti))) {
    // Those that walk over the slots cannot give up halfway.
    const bool walks = (spec.flags & kLocksItself) != 0 && (spec.flags & (kReadonly | kWrite)) != 0;
    if (!walks || !refuse_busy(context, keyspace_.busy_slots().of_any())) {
      announce(context);
      spec.body(context);
    }
  } else {
    run_locked(context);
  }
  if (context.session.awaits_disk) [[unlikely]]
    return;
  if (context.failed) stats().errors.add();
  if (observer_ != nullptr) {
    observer_->on_done(context.session, spec, context.args, cycles() - started,
                       context.reply.begin() - reply_begun, context.failed);
  }
}

void Executor::tell(const KeyEvent& event, int db, std::string_view key, Session* by) const {
  if ((keyspace_.told_events() & event.kind) == 0) return;
  keyspace_.observers().tell_event(event, event.kind, keyspace_.client_db(db), key, by);
}

void Executor::announce(const Context& context) const {
  if (monitored_.load(std::memory_order_relaxed) &&
      !(context.spec->flags & (kNoMonitor | kAdmin))) {
    show(context);
  }
}

void Executor::show(const Context& context) const {
  if (!monitored_.load(std::memory_order_relaxed) || observer_ == nullptr) return;
  observer_->on_command(context.session, *context.spec, context.args, context.in_script);
}

void Executor::ask_ahead(const Session& session, Args args) const {
  const CommandSpec* spec = commands_.find(args);
  if (spec == nullptr) return;
  cold_gate_->ask_ahead(*spec, args, keyspace_.physical_db(session.db), session.attempts.disk_turn);
}

bool Executor::lacks_values(Context& context, const LockSet& locks) {
  if (key_locks_ != nullptr && is_locked_out(context)) return true;
  if (cold_gate_ == nullptr) [[likely]]
    return false;
  // A command that locks slots itself asks the gate itself.
  const bool has_locks = (context.spec->flags & kLocksItself) == 0;
  bool lacks = has_locks && cold_gate_->holds_command(context, context.db, /*awaits_pages=*/true);
  return cold_gate_->holds_waiters(context, locks.slots) || lacks;
}

void Executor::run_body(Context& context) {
  if (context.records()) context.effects->begin_command(context.now_ms);
  context.spec->body(context);
}

void Executor::gather_slots(const Context& context, const CommandSpec& spec, Args args,
                            LockSet* locks) const {
  if ((spec.flags & kLocksAll) || (spec.locks_all != nullptr && spec.locks_all(args))) {
    locks->all = true;
  }
  if (locks->all || (spec.flags & kLocksItself)) return;
  if (context.session.takes_turn ||
      (spec.may_lock_more != nullptr && spec.may_lock_more(context, spec, args)))
    locks->add(LockSet::kTurnSlot);
  static thread_local std::vector<int> indexes;
  indexes.clear();
  // If the arguments are malformed, the keys are unknown: the body, which answers with the error,
  // is safe only under all locks.
  if (!CommandTable::key_indexes(spec, args, &indexes)) locks->all = true;
  for (int index : indexes) {
    std::string_view name = args[static_cast<size_t>(index)];
    KeyHash hash = locks->asker != nullptr ? locks->asker->hash(name) : keyspace_.hash(name);
    __builtin_prefetch(&keyspace_.slot(hash.slot()));
    locks->add(hash.slot());
    locks->hashes.push_back(hash);
  }
}

// Prefetches what the keys' lookups will read, all at once instead of one after the other. The
// slots are locked.
void Executor::prefetch_keys(int db, const LockSet& locks) const {
  if (locks.hashes.size() < 2) return;
  for (KeyHash hash : locks.hashes) {
    keyspace_.slot(hash.slot()).table.prefetch_group(position_in_slot(hash.inner, db));
  }
  for (KeyHash hash : locks.hashes) {
    keyspace_.slot(hash.slot()).table.prefetch_node(position_in_slot(hash.inner, db));
  }
}

void Executor::run_locked(Context& context) {
  LockSet locks = LockSet::take();
  locks.asker = &context;
  gather_slots(context, *context.spec, context.args, &locks);
  locks.seal();
  if (!lock_for(context, &locks)) [[unlikely]]
    return locks.give_back();
  prefetch_keys(context.db, locks);
  if (lacks_values(context, locks)) [[unlikely]] {
    locks.unlock(keyspace_);
  } else {
    uint32_t& told = context.session.attempts.told_commands;
    if (told == 0) announce(context);
    context.locks = &locks;
    run_body(context);
    if (context.session.awaits_disk) told = std::max(told, 1U);
    finish(context, locks);
  }
  locks.give_back();
  if (std::exchange(context.begins_anew, false)) [[unlikely]]
    run_locked(context);
}

bool Executor::queue_lacks_values(Context& exec, const LockSet& locks) {
  if (key_locks_ != nullptr && is_locked_out(exec)) return true;
  if (cold_gate_ == nullptr) [[likely]]
    return false;
  bool lacks = cold_gate_->holds_waiters(exec, locks.slots);
  if (exec.args.size() > 1)
    lacks |= cold_gate_->holds_command(exec, exec.db, /*awaits_pages=*/true);
  const std::vector<QueuedCommand>& queue = exec.session.queue;
  // Which database these select is known only when they run, so the others may read any database.
  bool changes_db = std::any_of(queue.begin(), queue.end(), [](const QueuedCommand& queued) {
    return queued.spec->name == "SELECT" || queued.spec->name == "SWAPDB" ||
           (queued.spec->flags & kRunsScript) != 0;
  });
  uint32_t ordinal = 0;
  for (const QueuedCommand& queued : queue) {
    Context context{*this, keyspace_, limits_, exec.session, exec.reply};
    context.ordinal = ++ordinal;
    context.spec = queued.spec;
    context.args = queued.args;
    context.now_ms = exec.now_ms;
    context.failed = exec.failed;
    for (int db = 0; db < keyspace_.database_end(); ++db) {
      if (changes_db || db == exec.db)
        lacks |= cold_gate_->holds_command(context, db, /*awaits_pages=*/true);
    }
    exec.failed = context.failed;
  }
  return lacks;
}

bool Executor::run_queue(Context& exec, bool (*may_run)(Context&)) {
  Session& session = exec.session;
  LockSet locks;
  if (may_run != nullptr) gather_slots(exec, *exec.spec, exec.args, &locks);
  for (const QueuedCommand& queued : session.queue) {
    gather_slots(exec, *queued.spec, queued.args, &locks);
    if (queued.spec->flags & kLocksItself) locks.all = true;
  }
  for (const WatchedKey& watched : session.watched) locks.add(keyspace_.hash(watched.key).slot());
  locks.seal();
  if (!lock_for(exec, &locks)) [[unlikely]]
    return true;
  exec.locks = &locks;
  if (queue_lacks_values(exec, locks)) [[unlikely]] {
    locks.unlock(keyspace_);
    return exec.failed;
  }
  bool aborted = session.watch != nullptr && session.watch->touched.load();
  aborted |= watched_key_expired(exec);
  // Looking at a key may remove it, if it has expired.
  if (may_run != nullptr && exec.records()) exec.effects->begin_command(exec.now_ms);
  if (aborted) {
    exec.reply.null_array();
  } else if (may_run == nullptr || may_run(exec)) {
    exec.reply.array(session.queue.size());
    for (const QueuedCommand& queued : session.queue) {
      ++exec.ordinal;
      exec.reply.set_version(session.protocol);
      constexpr auto kWhen = Permissions::When::kInExec;
      const std::string refusal = permission_error(session, *queued.spec, queued.args, kWhen);
      if (refusal.empty()) {
        run_inside(exec, *queued.spec, queued.args, exec.reply);
        continue;
      }
      count_error(refusal);
      stats().errors.add();
      exec.reply.error(refusal);
    }
  }
  finish(exec, locks);
  return true;
}

void Executor::run_inside(const Context& outer, const CommandSpec& spec, Args args, Reply& reply,
                          bool is_told) {
  Context context{*this, keyspace_, limits_, outer.session, reply};
  context.spec = &spec;
  context.args = args;
  context.now_ms = outer.now_ms;
  context.db = keyspace_.physical_db(outer.session.db);
  context.effects = outer.effects;
  context.in_exec = true;
  context.in_script = (outer.spec->flags & kRunsScript) != 0;
  context.may_run_again = outer.may_run_again;
  context.ordinal = outer.ordinal;
  context.holds_all = outer.locks->all;
  context.locks = outer.locks;
  context.no_touch = outer.session.no_touch;
  if (context.session.tracks_keys) [[unlikely]]
    keyspace_.tracker()->note_command(context.session, spec, args, /*is_inner=*/true);
  uint64_t started = cycles();
  const size_t reply_begun = reply.begin();
  // Comes first: a value that is read is checked against the state that earlier commands have left.
  if (context.records()) context.effects->begin_command(context.now_ms);
  if (cold_gate_ == nullptr || cold_gate_->read_now(context)) spec.body(context);
  if (is_told) return;
  if (context.failed) stats().errors.add();
  if (observer_ == nullptr) return;
  announce(context);
  observer_->on_done(context.session, spec, args, cycles() - started, reply.begin() - reply_begun,
                     context.failed);
}

bool Executor::lacks_values_inside(const Context& outer, const CommandSpec& spec, Args args,
                                   Reply& reply, bool awaits_pages) {
  if (cold_gate_ == nullptr) [[likely]]
    return false;
  Context context{*this, keyspace_, limits_, outer.session, reply};
  context.spec = &spec;
  context.args = args;
  context.now_ms = outer.now_ms;
  context.ordinal = outer.ordinal;
  return cold_gate_->holds_command(context, keyspace_.physical_db(outer.session.db), awaits_pages);
}

bool Executor::prefetch_slot(const Session& session, Args args, Prefetch* prefetch) const {
  if (args.size() < 2) return false;
  prefetch->hash = keyspace_.hash(args[1]);
  prefetch->slot = &keyspace_.slot(prefetch->hash.slot());
  prefetch->position = position_in_slot(prefetch->hash.inner, keyspace_.physical_db(session.db));
  __builtin_prefetch(prefetch->slot);
  return true;
}

void Executor::prefetch_elements(const Session& session, const Prefetch& prefetch,
                                 std::string_view name,
                                 std::span<const std::string_view> elements) const {
  Slot& slot = *prefetch.slot;
  if (!slot.lock.try_lock()) return;
  const uint64_t* word =
      slot.table.find(prefetch.position, {name, keyspace_.physical_db(session.db)});
  if (word != nullptr) {
    const Entry* entry = EntryTable::node(*word);
    if (const auto fetch = value_ops(entry).prefetch) fetch(entry, elements);
  }
  slot.lock.unlock();
}

}  // namespace dyno
