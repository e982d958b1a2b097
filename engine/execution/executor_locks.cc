// SPDX-License-Identifier: Apache-2.0
//
// The executor's part that locks slots: for a command, for code that changes keys as commands do,
// and for scripts that need more slots than they began with.
#include <algorithm>
#include <optional>
#include <string>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "engine/execution/executor.h"
#include "engine/execution/lock_set.h"
#include "engine/keyspace/key_tracker.h"
#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

// Code that is no command has nobody to tell. Nor does WATCH give up: the transaction that is sent
// behind it would run unguarded.
bool gives_up_when_busy(const Context& context) {
  return context.spec != nullptr && context.spec->name != "WATCH";
}

bool refuse_late(Context& context) {
  const int64_t given_up_us = context.session.given_up_us;
  if (given_up_us == INT64_MAX || !gives_up_when_busy(context) || monotonic_us() < given_up_us) {
    return false;
  }
  context.error("TRYAGAIN the request has waited too long");
  return true;
}

}  // namespace

void Executor::run_under_locks(std::vector<SlotIndex> slots, bool all, int64_t now_ms,
                               const std::function<void()>& body) {
  (void)try_under_locks(std::move(slots), all, now_ms, {}, body);
}

bool Executor::try_under_locks(std::vector<SlotIndex> slots, bool all, int64_t now_ms,
                               const MayRun& may_run, const std::function<void()>& body) {
  Session session;
  ByteBuffer unread;
  Reply reply(&unread);
  Context context{*this, keyspace_, limits_, session, reply};
  context.now_ms = now_ms;
  context.effects = recorder();
  LockSet locks;
  locks.all = all;
  if (!all) locks.slots = std::move(slots);
  locks.seal();
  const ChangeBatch changes(keyspace_.tracker());
  const bool is_locked = lock_for(context, &locks);
  DYNO_CHECK(is_locked);
  if (may_run && !may_run(slots_to_serve(locks))) {
    locks.unlock(keyspace_);
    return false;
  }
  body();
  finish(context, locks);
  return true;
}

bool Executor::lock_for(Context& context, LockSet* locks) {
  for (;;) {
    const Keyspace::Locking locking = locks->lock(keyspace_, gives_up_when_busy(context));
    if (locking.has_waited) [[unlikely]] {
      if (refuse_busy(context, locking.busy_with)) return false;
      if (refuse_late(context)) {
        locks->unlock(keyspace_);
        return false;
      }
      look_at_clock(context);
    }
    int db = keyspace_.physical_db(context.session.db);
    size_t wanted = locks->slots.size();
    if (!locks->all) add_destinations(locks);
    if (locks->slots.size() == wanted) {
      context.db = db;
      context.effects = recorder();  // A tap may have come or gone before the locks.
      context.holds_all = locks->all;
      return true;
    }
    // More slots are needed: unlock, and take all of them in order.
    LockSet held;
    held.slots.assign(locks->slots.begin(), locks->slots.begin() + static_cast<long>(wanted));
    held.unlock(keyspace_);
    locks->seal();
  }
}

bool Executor::await_slot(Context& context, SlotIndex index) {
  if (!gives_up_when_busy(context)) {
    keyspace_.slot(index).lock.lock();
  } else if (refuse_busy(context, keyspace_.lock_unless_busy({&index, 1}).busy_with)) {
    return false;
  }
  if (refuse_late(context)) {
    keyspace_.slot(index).lock.unlock();
    return false;
  }
  look_at_clock(context);
  return true;
}

bool Executor::refuse_busy(Context& context, BusyWith with) {
  if (with == BusyWith::kNothing) [[likely]]
    return false;
  std::string text;
  if (context.spec->name == "EXEC") text = "EXECABORT Transaction discarded because of: ";
  text += "BUSY Redis is busy running a script. You can only call ";
  text += with == BusyWith::kFunction ? "FUNCTION" : "SCRIPT";
  context.error(text + " KILL or SHUTDOWN NOSAVE.");
  return true;
}

void Executor::mark_busy(const Context& script, BusyWith with) {
  script.locks->mark(keyspace_, with);
}

void Executor::look_at_clock(Context& context) const {
  if (clock_ == nullptr) return;
  context.now_ms = recorder() == nullptr ? clock_() : recorder()->now_ms(clock_());
}

int64_t Executor::wall_ms(const Context& context) const {
  return clock_ == nullptr ? context.now_ms : std::min(context.now_ms, clock_());
}

int64_t time_to_lock_all_us(const Session& session) {
  constexpr int64_t kMarginUs = 100'000;
  if (session.given_up_us == INT64_MAX) return INT64_MAX;
  return std::max<int64_t>(session.given_up_us - kMarginUs - monotonic_us(), 0);
}

bool Executor::lock_also(Context& context, std::optional<SlotIndex> index) {
  // Only a script whose text is misleading meets another here. Then one gives up soon.
  constexpr int64_t kPatienceUs = 3'600'000'000;
  constexpr int64_t kDeadlockUs = 200'000;
  LockSet& locks = *context.locks;
  if (locks.all) return true;
  if (index && std::binary_search(locks.slots.begin(), locks.slots.end(), *index)) return true;
  const Keyspace::OutOfOrder out_of_order(keyspace_);
  const int64_t patience_us = out_of_order.is_first() ? kPatienceUs : kDeadlockUs;
  LockSet added;
  const int64_t left_us = time_to_lock_all_us(context.session);
  if (index && keyspace_.slot(*index).lock.lock_within(std::min(patience_us, left_us))) {
    Slot& slot = keyspace_.slot(*index);
    if (slot.side == nullptr || slot.side->destination_slots().empty()) {
      locks.add(*index);
      locks.seal();
      return true;
    }
    // Serving the clients that wait there may need any slot.
    added.add(*index);
  } else if (index && patience_us <= left_us) {
    return false;
  }
  locks.all = lock_others(locks, patience_us, &added);
  if (!locks.all) added.unlock(keyspace_);
  context.holds_all = locks.all;
  return locks.all;
}

// Locks all slots that are in neither set, and adds them to the second.
bool Executor::lock_others(const LockSet& held, int64_t patience_us, LockSet* added) {
  const std::vector<SlotIndex> first = added->slots;
  std::vector<SlotIndex> taken;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    if (std::binary_search(held.slots.begin(), held.slots.end(), index)) continue;
    if (contains(first, index)) continue;
    keyspace_.slot(index).lock.try_lock() ? added->add(index) : taken.push_back(index);
  }
  for (const SlotIndex index : taken) {
    if (!keyspace_.slot(index).lock.lock_within(patience_us)) return false;
    added->add(index);
  }
  return true;
}

}  // namespace dyno
