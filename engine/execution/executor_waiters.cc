// SPDX-License-Identifier: Apache-2.0
//
// The executor's part for clients in the side structure of a slot: those that wait for a key, which
// are served in the order of their arrival before the command that made it ready releases its
// locks, and those that watch a key.
#include <algorithm>

#include "engine/base/error_counts.h"
#include "engine/execution/blocking.h"
#include "engine/execution/executor.h"
#include "engine/execution/key_locks.h"
#include "engine/execution/lock_set.h"
#include "engine/execution/permissions.h"

namespace dyno {
namespace {

bool is_ready_for(const Waiter& waiter, const Key& key) {
  if (waiter.is_ready == nullptr) return key.is(waiter.type);
  return waiter.is_ready(waiter, key.name(), key.exists() ? key.entry() : nullptr);
}

}  // namespace

// Serving a waiter may need slots that the command itself does not: the destinations of BLMOVE and
// its kin, and from there further ones. The slots in the set are locked. Those that this adds are
// not, and other threads may be changing them: their own destinations are added once they are
// locked, too.
void Executor::add_destinations(LockSet* locks) const {
  const size_t held = locks->slots.size();
  for (size_t i = 0; i < held; ++i) {
    const Slot& slot = keyspace_.slot(locks->slots[i]);
    if (slot.side == nullptr) continue;
    for (const auto& [index, _] : slot.side->destination_slots()) {
      const auto locked = std::span(locks->slots).first(held);
      if (!std::ranges::binary_search(locked, index)) locks->add(index);
    }
  }
}

std::vector<SlotIndex> Executor::slots_to_serve(const LockSet& locks) const {
  if (!locks.all) return locks.slots;
  std::vector<SlotIndex> slots;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    auto index = static_cast<SlotIndex>(i);
    if (keyspace_.slot(index).side != nullptr) slots.push_back(index);
  }
  return slots;
}

void Executor::finish(Context& context, const LockSet& locks) {
  Served served;
  if (locks.all) {
    serve_waiters(context, slots_to_serve(locks), &served);
  } else {
    serve_waiters(context, locks.slots, &served);
  }
  if (context.records()) context.effects->commit();
  if (key_locks_ != nullptr && context.spec != nullptr) note_atomic_write(context, locks);
  // Clients must not learn of changes before they are committed.
  for (const std::shared_ptr<Waiter>& waiter : served) {
    if (waiter->state.load() != Waiter::kAway) waiter->state.store(Waiter::kServed);
    waiter->wake(waiter);
  }
  locks.unlock(keyspace_);
}

void Executor::serve_waiters(Context& context, const std::vector<SlotIndex>& slots,
                             Served* served) {
  struct Ready {
    Slot* slot;
    SlotSide::Changed key;
  };
  std::vector<Ready> ready;
  // A served BLMOVE may make another key ready, so go round until nothing changes.
  do {
    ready.clear();
    for (SlotIndex index : slots) {
      Slot& slot = keyspace_.slot(index);
      if (slot.side == nullptr) continue;
      for (SlotSide::Changed& key : slot.side->take_changed())
        ready.push_back({&slot, std::move(key)});
    }
    std::sort(ready.begin(), ready.end(),
              [](const Ready& a, const Ready& b) { return a.key.order < b.key.order; });
    for (const Ready& each : ready) {
      serve_key(context, slots, each.key.db, each.key.key, served);
    }
  } while (!ready.empty());
  for (SlotIndex index : slots) {
    Slot& slot = keyspace_.slot(index);
    if (slot.side != nullptr && slot.side->empty()) slot.side.reset();
  }
}

// A waiter's keys, in the order in which it named them, that are ready and in a locked slot: a
// transaction may have made several ready, and the waiter is served as if its command had come
// after the transaction. Only a reader of streams gets more than the first.
std::vector<std::string_view> Executor::ready_keys(Context& serving, const Waiter& waiter,
                                                   const std::vector<SlotIndex>& slots) const {
  std::vector<std::string_view> ready;
  for (const std::string& name : waiter.keys) {
    const KeyHash hash = keyspace_.hash(name);
    if (!std::ranges::binary_search(slots, hash.slot())) continue;
    if (!ready.empty() && key_locks_ != nullptr && key_locks_->is_locked(hash.token)) continue;
    if (is_ready_for(waiter, Key(serving, name, Key::Use::kPeek))) ready.emplace_back(name);
    if (!ready.empty() && waiter.is_ready == nullptr) break;
  }
  return ready;
}

void Executor::serve_key(Context& context, const std::vector<SlotIndex>& slots, int db,
                         const std::string& key, Served* served) {
  Slot& slot = keyspace_.slot(keyspace_.hash(key).slot());
  auto* queue = slot.side->waiters(db, key);
  if (queue == nullptr) return;
  const bool is_merge = context.spec == nullptr;
  const int64_t now_ms = wall_ms(context);
  bool has_asker = false;  // It is first, and what it takes is a change, which wakes the next.
  if (context.session.former_waiter) context.session.former_waiter->state.store(Waiter::kServed);
  for (auto at = queue->begin(); at != queue->end();) {
    // Usually the first waiter takes everything, and the others go on waiting.
    Key ready(context, key, Key::Use::kPeek, db);
    if (!ready.exists() && (*at)->is_ready == nullptr) break;
    std::shared_ptr<Waiter> waiter = *at;
    if (const int state = waiter->state.load(); state != Waiter::kWaiting) {
      has_asker |= state == Waiter::kAway;
      at = state == Waiter::kAway ? std::next(at) : slot.side->remove(queue, at);
      continue;
    }
    // After a pause of the process, another node may have given up a wait that is long overdue.
    constexpr int64_t kOverdueMs = 1000;
    const bool is_overdue = waiter->deadline_ms != 0 && now_ms - kOverdueMs > waiter->deadline_ms;
    const bool takes = (waiter->spec->flags & kWrite) != 0;
    // Readers of a stream leave its entries to the others.
    const bool only_reads = !takes && waiter->is_ready != nullptr;
    if (is_merge && waiter->takes_only_local && !only_reads) waiter->has_to_ask_again.store(true);
    const bool asks_again = waiter->has_to_ask_again.load();
    const bool takes_later = waiter->is_ready == nullptr && (asks_again || !takes);
    if (is_overdue || !is_ready_for(*waiter, ready) || (has_asker && waiter->is_ready == nullptr)) {
      ++at;
      continue;
    }
    if (key_locks_ != nullptr && defers(*waiter, db, key)) {
      has_asker |= waiter->keeps_place;
      ++at;
      continue;
    }
    const bool stays = takes_later && waiter->keeps_place;
    if (!waiter->claim(stays ? Waiter::kAway : Waiter::kClaimed)) continue;
    at = stays ? std::next(at) : slot.side->remove(queue, at);
    has_asker |= takes_later;
    asks_again ? waiter->answer_late() : serve(context, slots, db, *waiter);
    served->push_back(std::move(waiter));
  }
  slot.side->tidy(db, key);
}

void Executor::serve(Context& context, const std::vector<SlotIndex>& slots, int db,
                     Waiter& waiter) {
  Session session;
  session.protocol = waiter.protocol;
  session.db = keyspace_.client_db(db);
  session.permissions = std::move(waiter.permissions);
  Reply reply(&waiter.reply, waiter.protocol);
  constexpr auto kWhen = Permissions::When::kServed;
  const std::string refusal = permission_error(session, *waiter.spec, waiter.args, kWhen);
  if (!refusal.empty()) {
    count_error(refusal);
    return reply.error(refusal);
  }
  Context serving{*this, keyspace_, limits_, session, reply};
  serving.spec = waiter.spec;
  serving.args = waiter.args;
  serving.now_ms = context.now_ms;
  serving.db = db;
  serving.effects = context.effects;
  if (serving.records()) serving.effects->begin_command(serving.now_ms);
  const std::vector<std::string_view> names = ready_keys(serving, waiter, slots);
  const auto is_here = [&](std::string_view name) {
    return cold_gate_ == nullptr || cold_gate_->read_now(serving, waiter, name);
  };
  if (std::ranges::all_of(names, is_here)) waiter.serve(serving, names);
  if (waiter.note_reply)
    waiter.note_reply(keyspace_.hash(names.front()).token, waiter.reply.view());
}

bool Executor::watched_key_expired(Context& exec) {
  for (const WatchedKey& watched : exec.session.watched) {
    const int db = keyspace_.physical_db(watched.db);
    const uint64_t* word = keyspace_.find_word(keyspace_.hash(watched.key), db, watched.key);
    if (word == nullptr) continue;
    Entry* entry = EntryTable::node(*word);
    if (entry->is_expired(exec.now_ms)) return true;
  }
  return false;
}

void Executor::watch(Context& context, std::string_view name) {
  Session& session = context.session;
  if (session.watch == nullptr) session.watch = std::make_shared<WatchState>();
  Slot& slot = keyspace_.slot(context.hash(name).slot());
  if (slot.side == nullptr) slot.side.reset(new SlotSide);
  if (!slot.side->watch(context.db, name, session.watch)) return;
  session.watched.push_back({keyspace_.client_db(context.db), std::string(name)});
  session.watched_bytes += kWatchBytes + 2 * name.size();
}

void Executor::unwatch(Session& session) {
  for (WatchedKey& watched : session.watched) {
    depart({std::move(watched.key), keyspace_.physical_db(watched.db), nullptr, session.watch});
  }
  constexpr size_t kKeptMax = 64;
  session.watched.clear();
  if (session.watched.capacity() > kKeptMax) session.watched.shrink_to_fit();
  session.watched_bytes = 0;
  session.watch.reset();
}

void Executor::leave_queues(const std::shared_ptr<Waiter>& waiter) {
  for (const std::string& key : waiter->keys) depart({key, 0, waiter, nullptr});
}

void Executor::depart(Departed each) {
  if (try_to_clear(each)) [[likely]]
    return;
  std::lock_guard lock(departed_mutex_);
  departed_.push_back(std::move(each));
  has_departed_.store(true, std::memory_order_relaxed);
}

bool Executor::try_to_clear(const Departed& each) {
  Slot& slot = keyspace_.slot(keyspace_.hash(each.key).slot());
  const SlotLock::Guard lock(slot.lock, std::try_to_lock);
  if (!lock) return false;
  if (slot.side == nullptr) return true;
  if (each.waiter != nullptr) slot.side->leave(each.waiter.get(), each.key);
  if (each.watcher != nullptr) slot.side->unwatch(each.db, each.key, each.watcher.get());
  if (slot.side->empty()) slot.side.reset();
  return true;
}

void Executor::clear_departed() {
  if (!has_departed_.load(std::memory_order_relaxed)) [[likely]]
    return;
  std::lock_guard lock(departed_mutex_);
  std::erase_if(departed_, [this](const Departed& each) { return try_to_clear(each); });
  has_departed_.store(!departed_.empty(), std::memory_order_relaxed);
}

}  // namespace dyno
