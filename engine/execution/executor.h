// SPDX-License-Identifier: Apache-2.0
//
// Runs commands: finds the row, refuses commands that may not run, locks the slots of the keys in
// ascending order, runs the body, serves clients that waited for its changes, unlocks.
//
// Thread-safe: any number of threads run commands at once; a session is used by one at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/limits.h"
#include "engine/base/replication.h"
#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/key_events.h"
#include "engine/execution/residency_check.h"
#include "engine/execution/session.h"
#include "engine/keyspace/keyspace.h"
#include "protocol/resp_reply.h"

namespace dyno {

class KeyLocks;
struct LockSet;

// Reports commands to the process as they run.
class CommandObserver {
 public:
  virtual ~CommandObserver() = default;
  // For MONITOR, while set_monitored() is on: before a command runs, or after it when it runs
  // inside EXEC or a script.
  virtual void on_command(Session& session, const CommandSpec& spec, Args args, bool in_script) = 0;
  // After a command has run. `cycles` of the processor's clock.
  virtual void on_done(const Session& session, const CommandSpec& spec, Args args, uint64_t cycles,
                       size_t reply_bytes, bool failed) = 0;
  // A command was refused before it ran.
  virtual void on_rejected(const CommandSpec& spec) = 0;
  // A request has named no command.
  virtual void on_unknown() {}
  // A script called redis.log; `level` is 0 (debug) to 3 (warning).
  virtual void on_script_log(int level, std::string_view text) {
    static_cast<void>(level);
    static_cast<void>(text);
  }
};

class Executor {
 public:
  Executor(Keyspace& keyspace, const CommandTable& commands, const Limits& limits);

  // Prefetches the cache lines that a request will read, ahead of run(): first the slot, then the
  // group of its table, then the entry. Harmless when the guess is wrong.
  struct Prefetch {
    Slot* slot = nullptr;
    uint32_t position = 0;
    KeyHash hash{};  // Of args[1], to be given to run().
  };

  // Runs a client's request and appends the reply, or queues the request inside MULTI. If the
  // session awaits_disk afterwards, the request has not run and must be retried.
  // `prefetch` is what prefetch_slot() filled for the same arguments, or null.
  void run(Session& session, Args args, Reply& reply, int64_t now_ms,
           const Prefetch* prefetch = nullptr);

  [[nodiscard]] bool prefetch_slot(const Session& session, Args args, Prefetch* prefetch) const;
  [[gnu::always_inline]] static void prefetch_group(const Prefetch& prefetch) {
    Slot& slot = *prefetch.slot;
    if (slot.table.prefetch_group_unlocked(prefetch.position)) [[likely]]
      return;
    if (!slot.lock.try_lock()) return;
    slot.table.prefetch_group(prefetch.position);
    slot.lock.unlock();
  }
  [[gnu::always_inline]] static void prefetch_entry(const Prefetch& prefetch) {
    Slot& slot = *prefetch.slot;
    if (!slot.lock.try_lock()) return;
    slot.table.prefetch_node(prefetch.position);
    slot.lock.unlock();
  }

  // Prefetches elements of the key `name` that several requests are about to use.
  void prefetch_elements(const Session& session, const Prefetch& prefetch, std::string_view name,
                         std::span<const std::string_view> elements) const;

  // How many databases clients may use.
  [[nodiscard]] int database_count() const;
  // The error for a client that names this database; empty if it may.
  [[nodiscard]] std::string refuse_database(int64_t db) const;
  // The same for those that a command names in its arguments.
  [[nodiscard]] std::string refuse_databases(const CommandSpec& spec, Args args) const;

  // Requests the values that a request needs while it is queued behind one that awaits the disk.
  void ask_ahead(const Session& session, Args args) const;

  // Runs code that is not a command but changes keys as commands do: locks the slots, or all of
  // them, and afterwards serves clients that waited for the changes.
  void run_under_locks(std::vector<SlotIndex> slots, bool all, int64_t now_ms,
                       const std::function<void()>& body);
  // The same, but only if `may_run` agrees under the locks; returns whether the body ran. `held`
  // has all locked slots in which clients may wait.
  using MayRun = std::function<bool(const std::vector<SlotIndex>& held)>;
  [[nodiscard]] bool try_under_locks(std::vector<SlotIndex> slots, bool all, int64_t now_ms,
                                     const MayRun& may_run, const std::function<void()>& body);

  // Runs the queue of a transaction; called by EXEC's body. False when it must wait for the disk.
  // `may_run` is asked first, with the keys that EXEC names locked too. It replies if it says no.
  [[nodiscard]] bool run_queue(Context& exec, bool (*may_run)(Context&) = nullptr);
  // Runs a command of the transaction or script that `outer` runs, under the locks of `outer`. If
  // `is_told`, observers know of it already.
  void run_inside(const Context& outer, const CommandSpec& spec, Args args, Reply& reply,
                  bool is_told = false);
  // True when such a command must not run because values that it reads are on disk. The session
  // then awaits them, or the reply says why they cannot be read. Without `awaits_pages`,
  // run_inside() reads the pages that it lacks.
  [[nodiscard]] bool lacks_values_inside(const Context& outer, const CommandSpec& spec, Args args,
                                         Reply& reply, bool awaits_pages);
  // Locks one more slot for the running command, or all without an index. False when it did not get
  // them, because another command that already holds slots needs more of them, too, or takes long.
  [[nodiscard]] bool lock_also(Context& context, std::optional<SlotIndex> index);
  // Marks the slots that the running script holds by now (busy_slots.h), or removes the marks.
  void mark_busy(const Context& script, BusyWith with);
  // Watches a key for the session; the key's slot is locked.
  void watch(Context& context, std::string_view name);
  // Leaves MULTI, or ends a session: the queue is dropped and watched keys are forgotten.
  void end_multi(Session& session);
  // Forget a session's watched keys, and take a claimed waiter out of its queues. Neither waits for
  // a locked slot, which a long script may hold: clear_departed() does the rest.
  void unwatch(Session& session);
  void leave_queues(const std::shared_ptr<Waiter>& waiter);
  // To be called from time to time.
  void clear_departed();

  void set_observer(CommandObserver* observer) { observer_ = observer; }
  [[nodiscard]] CommandObserver* observer() const { return observer_; }
  void set_recorder(EffectRecorder* recorder) { recorder_.store(recorder); }
  // Reports a key's event to the observers of keys that want it. The key's slot is locked; `db` is
  // the physical number, `by` as for KeyObserver::on_event().
  void tell(const KeyEvent& event, int db, std::string_view key, Session* by = nullptr) const;
  // Lets values be on disk. To be called before the first command runs.
  void set_cold_gate(ResidencyCheck* gate) { cold_gate_ = gate; }
  // Null where all values are in memory.
  [[nodiscard]] ResidencyCheck* cold_gate() const { return cold_gate_; }
  // Lets transactions over several nodes lock keys. To be called before the first command runs.
  void set_key_locks(KeyLocks* locks) { key_locks_ = locks; }
  // Clients that wait for an element are not served while their keys are locked. Once
  // has_deferred_waiters(), serve_deferred_waiters() catches up. REQUIRES: no slot is locked.
  [[nodiscard]] bool has_deferred_waiters() const;
  void serve_deferred_waiters(int64_t now_ms);
  // For a command that walks over the slots, and has locked this one: whether a transaction that
  // may yet be undone has keys there. If so, and the command `waits`, it must end without a reply,
  // and runs again later.
  [[nodiscard]] bool is_undecided(Context& context, SlotIndex index, bool waits) const;
  // For a command with kLocksItself that shows all keys at one instant: locks all slots. False if
  // it has its error instead, or has to wait for a transaction over several owners.
  [[nodiscard]] bool lock_for_instant(Context& context);
  // The command has locked all slots, and changes any.
  void note_write_of_all() const;
  // It is also to serve those who wait behind this one. REQUIRES: set_key_locks().
  void serve_behind(const Waiter& waiter);
  // Shows the command to MONITOR's listeners. EXEC does so after its queued commands, which are
  // shown first.
  void show(const Context& context) const;
  // MONITOR has listeners.
  void set_monitored(bool monitored) { monitored_.store(monitored, std::memory_order_relaxed); }
  // Returns false if memory stays full. REQUIRES: no slot is locked.
  [[nodiscard]] bool make_room();
  // Refuses commands that write with this error; an empty text allows them again. With
  // `spares_removals`, those that only remove whole keys still run. Any thread.
  void set_write_refusal(std::string text, bool spares_removals = false);
  [[nodiscard]] bool refuses_writes() const { return refuses_writes_.load(); }
  // Tells the Unix time in ms when a command had to wait for its locks. Without a clock, a command
  // keeps the time at which it came.
  void set_clock(int64_t (*clock)()) { clock_ = clock; }
  // The time by that clock. A command's own follows the stamps, which may be far ahead.
  [[nodiscard]] int64_t wall_ms(const Context& context) const;
  // Called before every command while maxmemory is set; false when memory is over it and nothing
  // can be evicted.
  void set_make_room(bool (*evict)(void*), void* argument) {
    make_room_ = evict;
    make_room_argument_ = argument;
  }

  [[nodiscard]] const CommandTable& commands() const { return commands_; }
  [[nodiscard]] Keyspace& keyspace() { return keyspace_; }
  // Null on a node without replicas.
  [[nodiscard]] EffectRecorder* recorder() const {
    return kHasReplication ? recorder_.load() : nullptr;
  }
  [[nodiscard]] const Limits& limits() const { return limits_; }

 private:
  using Served = std::vector<std::shared_ptr<Waiter>>;

  // Answers with the error that keeps a command from running; false when it may run.
  [[nodiscard]] bool refuse(Session& session, const CommandSpec* spec, Args args, Reply& reply);
  void queue(Session& session, const CommandSpec& spec, Args args, Reply& reply);
  void call(Context& context);
  // Shows the command to MONITOR's listeners, unless it is hidden from them or calls show() itself.
  void announce(const Context& context) const;
  // Under the locks: true when values that the command, or a waiter, would read are on disk.
  [[nodiscard]] bool lacks_values(Context& context, const LockSet& locks);
  // The same for the commands of a transaction.
  [[nodiscard]] bool queue_lacks_values(Context& exec, const LockSet& locks);
  // Under the slots' locks: true when the command, or the session's transaction, has to wait for a
  // lock on one of its keys, or its ReadPermit is refused.
  [[nodiscard]] bool is_locked_out(Context& context);
  void note_atomic_write(const Context& context, const LockSet& locks) const;
  [[nodiscard]] bool defers(const Waiter& waiter, int db, const std::string& key);
  // Runs the body and attributes the effects that it records to one command.
  static void run_body(Context& context);
  void run_locked(Context& context);
  void gather_slots(const Context& context, const CommandSpec& spec, Args args,
                    LockSet* locks) const;
  void prefetch_keys(int db, const LockSet& locks) const;
  void add_destinations(LockSet* locks) const;
  // Locks the set, after adding the slots that serving waiters may need. False if the command has
  // got -BUSY instead.
  [[nodiscard]] bool lock_for(Context& context, LockSet* locks);
  // The same for the slot of a command's only key, which was found locked.
  [[nodiscard, gnu::noinline]] bool await_slot(Context& context, SlotIndex index);
  // Answers with -BUSY and returns true, unless it is kNothing.
  [[nodiscard]] static bool refuse_busy(Context& context, BusyWith with);
  [[nodiscard]] bool lock_others(const LockSet& held, int64_t patience_us, LockSet* added);
  // Deadlines count from when a command begins to run.
  void look_at_clock(Context& context) const;
  // Locked slots in which clients may wait.
  [[nodiscard]] std::vector<SlotIndex> slots_to_serve(const LockSet& locks) const;
  // Serves clients that waited for the changes, commits everything, and unlocks.
  void finish(Context& context, const LockSet& locks);
  // Adds the waiters to wake to `served`.
  void serve_waiters(Context& context, const std::vector<SlotIndex>& slots, Served* served);
  void serve_key(Context& context, const std::vector<SlotIndex>& slots, int db,
                 const std::string& key, Served* served);
  void serve(Context& context, const std::vector<SlotIndex>& slots, int db, Waiter& waiter);
  [[nodiscard]] std::vector<std::string_view> ready_keys(Context& serving, const Waiter& waiter,
                                                         const std::vector<SlotIndex>& slots) const;
  [[nodiscard]] bool watched_key_expired(Context& exec);
  // A watcher or waiter that has left, but is still in the side structure of a slot. One of the
  // pointers is null.
  struct Departed {
    std::string key;
    int db = 0;  // Of a watcher.
    std::shared_ptr<Waiter> waiter;
    std::shared_ptr<WatchState> watcher;
  };
  // False when the slot is locked.
  [[nodiscard]] bool try_to_clear(const Departed& each);
  void depart(Departed each);
  [[nodiscard]] bool lacks_memory(Session& session, const CommandSpec& spec);

  Keyspace& keyspace_;
  const CommandTable& commands_;
  const Limits& limits_;
  CommandObserver* observer_ = nullptr;
  std::atomic<EffectRecorder*> recorder_ = nullptr;  // a single rack gets one when it first grows
  ResidencyCheck* cold_gate_ = nullptr;
  KeyLocks* key_locks_ = nullptr;
  std::mutex deferred_mutex_;
  std::set<std::pair<int, std::string>> deferred_;  // Keys by physical database; guarded by it.
  std::atomic<uint64_t> deferred_epoch_{0};         // The oldest of their KeyLocks::epoch(), or 0.
  int64_t (*clock_)() = nullptr;
  std::atomic<bool> monitored_{false};
  std::atomic<bool> refuses_writes_{false};
  std::atomic<bool> spares_removals_{false};
  std::mutex departed_mutex_;
  std::vector<Departed> departed_;  // Guarded by departed_mutex_.
  std::atomic<bool> has_departed_{false};
  std::mutex refusal_mutex_;
  std::string write_refusal_;  // Guarded by refusal_mutex_.
  bool (*make_room_)(void*) = nullptr;
  void* make_room_argument_ = nullptr;
};

// Whether a command may write; for EXEC, whether any command that the session has queued may.
[[nodiscard]] bool is_writing(const Session& session, const CommandSpec& spec, Args args);
// Whether a command would write a key whose name is too long for the disk. The indexes of files
// keep many copies of a name in memory, even after the key is gone, and all other keys would be
// evicted for them.
[[nodiscard]] bool has_overlong_name(const Limits& limits, const CommandSpec& spec, Args args);
// No write, and yet one for Redis' replicas: read-only scripts may not use it, and CLIENT PAUSE
// holds it back with the writes.
[[nodiscard]] bool may_replicate(const CommandSpec& spec);

// How long a script that may come to any key can do without the locks of all, in microseconds: see
// Session::given_up_us.
[[nodiscard]] int64_t time_to_lock_all_us(const Session& session);

}  // namespace dyno
