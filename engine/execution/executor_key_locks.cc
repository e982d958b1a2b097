// SPDX-License-Identifier: Apache-2.0
//
// The executor's part for keys that a transaction over several nodes has locked (key_locks.h).
#include <algorithm>
#include <utility>

#include "engine/execution/executor.h"
#include "engine/execution/key_locks.h"
#include "engine/execution/lock_set.h"
#include "engine/keyspace/slot_side.h"

namespace dyno {
namespace {

bool is_permitted(const Context& context, const ReadPermit& permit) {
  const std::optional<int64_t> horizon_ms = permit.horizon_ms(context.now_ms);
  if (!horizon_ms) return false;
  static thread_local std::vector<int> indexes;
  indexes.clear();
  return CommandTable::key_indexes(*context.spec, context.args, &indexes) &&
         std::ranges::none_of(indexes, [&](int at) {
           const std::string_view key = context.args[static_cast<size_t>(at)];
           return context.keyspace.may_expire_by(context.hash(key), context.db, key, *horizon_ms);
         });
}

}  // namespace

bool Executor::is_locked_out(Context& context) {
  Session& session = context.session;
  if (session.read_permit != nullptr && !is_permitted(context, *session.read_permit)) {
    session.awaits_disk = true;
    session.awaits_lock = ReadPermit::kRefused;
    return true;
  }
  if (session.owns_locks || !key_locks_->has_any()) [[likely]]
    return false;
  const uint64_t epoch = key_locks_->epoch();
  std::vector<Token> tokens;
  std::vector<int> indexes;
  bool may_use_any = false;
  const auto add = [&](const CommandSpec& spec, Args args) {
    may_use_any |= (spec.flags & kRunsScript) != 0 &&
                   (context.holds_all ||
                    (spec.may_lock_more != nullptr && spec.may_lock_more(context, spec, args)));
    indexes.clear();
    if (!CommandTable::key_indexes(spec, args, &indexes)) return;
    for (const int at : indexes)
      tokens.push_back(context.hash(args[static_cast<size_t>(at)]).token);
  };
  add(*context.spec, context.args);
  if (context.spec->name == "EXEC") {
    for (const QueuedCommand& queued : session.queue) add(*queued.spec, queued.args);
    for (const WatchedKey& each : session.watched) tokens.push_back(context.hash(each.key).token);
  }
  const bool writes = is_writing(session, *context.spec, context.args);
  if (!may_use_any && !key_locks_->holds_up(tokens, writes)) return false;
  session.awaits_disk = true;
  session.awaits_lock = epoch;
  return true;
}

bool Executor::is_undecided(Context& context, SlotIndex index, bool waits) const {
  Session& session = context.session;
  if (key_locks_ == nullptr || !key_locks_->has_any() || session.owns_locks || context.in_exec) {
    return false;
  }
  const uint64_t epoch = key_locks_->epoch();
  if (!key_locks_->holds_up_slot(index, waits)) return false;
  if (waits && !std::exchange(session.awaits_disk, true)) session.awaits_lock = epoch;
  return true;
}

bool Executor::lock_for_instant(Context& context) {
  if (refuse_busy(context, keyspace_.lock_all_giving_way().busy_with)) return false;
  // A node that runs only some of the keys may never be free of transactions. An instant of such a
  // ring takes locks of its own.
  if (context.session.script_reach != ScriptReach::kAll) return true;
  bool waits = false;
  for (SlotIndex i = 0; i < kSlotCount; ++i) waits |= is_undecided(context, i, /*waits=*/true);
  if (waits) keyspace_.unlock_all();
  return !waits;
}

void Executor::note_atomic_write(const Context& context, const LockSet& locks) const {
  const auto differ = [](KeyHash a, KeyHash b) { return a.token != b.token; };
  const bool has_several = locks.all || locks.slots.size() > 1 ||
                           std::ranges::adjacent_find(locks.hashes, differ) != locks.hashes.end();
  if (!has_several || !is_writing(context.session, *context.spec, context.args)) return;
  context.session.last_atomic_write =
      key_locks_->note_atomic_write(locks.all ? std::span<const SlotIndex>() : locks.slots);
}

void Executor::note_write_of_all() const {
  if (key_locks_ != nullptr) key_locks_->note_atomic_write({});
}

bool Executor::defers(const Waiter& waiter, int db, const std::string& key) {
  if (!key_locks_->has_any()) [[likely]]
    return false;
  const uint64_t epoch = key_locks_->epoch();
  const auto is_locked = [this](const std::string& name) {
    return key_locks_->is_locked(keyspace_.hash(name).token);
  };
  if (!is_locked(key) && !(waiter.has_destination && is_locked(waiter.destination))) return false;
  const std::lock_guard lock(deferred_mutex_);
  deferred_.emplace(db, key);
  const uint64_t oldest = deferred_epoch_.load();
  if (oldest != UINT64_MAX) deferred_epoch_.store(oldest == 0 ? epoch : std::min(oldest, epoch));
  return true;
}

void Executor::serve_behind(const Waiter& waiter) {
  const std::lock_guard lock(deferred_mutex_);
  for (const std::string& key : waiter.keys) deferred_.emplace(waiter.db, key);
  deferred_epoch_.store(UINT64_MAX);
}

bool Executor::has_deferred_waiters() const {
  const uint64_t epoch = deferred_epoch_.load();
  return epoch != 0 && epoch != key_locks_->epoch();
}

void Executor::serve_deferred_waiters(int64_t now_ms) {
  std::unique_lock lock(deferred_mutex_);
  const auto deferred = std::exchange(deferred_, {});
  deferred_epoch_.store(0);
  lock.unlock();
  // Together, since one transaction may have written several streams of one reader.
  std::set<SlotIndex> slots;
  for (const auto& each : deferred) slots.insert(keyspace_.hash(each.second).slot());
  run_under_locks({slots.begin(), slots.end()}, /*all=*/false, now_ms, [&] {
    for (const auto& [db, key] : deferred) {
      const Slot& slot = keyspace_.slot(keyspace_.hash(key).slot());
      if (slot.side != nullptr) slot.side->changed(db, key);
    }
  });
}

}  // namespace dyno
