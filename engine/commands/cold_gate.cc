// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/cold_gate.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <string>

#include "engine/commands/command_reach.h"
#include "engine/execution/blocking.h"
#include "engine/execution/command.h"
#include "engine/execution/executor.h"
#include "engine/execution/key_locks.h"
#include "engine/keyspace/access_clock.h"
#include "engine/paging/pager.h"
#include "engine/paging/stored_size.h"

namespace dyno {
namespace {

// How often one command may request missing values. If they do not fit into memory together, the
// first ones return to disk while it waits for the others.
constexpr uint32_t kAsksMax = 64;
// While a page of a list is read, pushes may move the wanted index to the next one, every time. So
// after that many requests, so few elements are read while the slot stays locked.
constexpr uint32_t kPageAsksMax = 8;
constexpr uint64_t kReadLockedMax = 4096;
constexpr std::string_view kTooMany =
    "OOM the values of this command's keys do not fit into memory together";
constexpr std::string_view kNotRead = "MISCONF Errors reading from disk: ";

// Calls visit(index) for each key of a command that looks at values.
template <class Visit>
void for_each_key(const CommandSpec& spec, Args args, Visit&& visit) {
  if (spec.keeps_cold(args)) return;
  static thread_local std::vector<int> indexes;
  indexes.clear();
  if (!CommandTable::key_indexes(spec, args, &indexes)) return;
  for (int index : indexes) visit(static_cast<size_t>(index));
}

// What the running command needs of a paged value; all, if none of its arguments names the key.
Reach reach_of(Context& context, std::optional<size_t> index, Entry* paged) {
  Reach reach(paged);
  if (!index) {
    reach.add_all();
    return reach;
  }
  // An expired key is removed on sight.
  if (paged->is_expired(context.now_ms)) return reach;
  const bool is_recorded = context.executor.recorder() != nullptr;
  add_command({*context.spec, context.args, *index, is_recorded, &context}, &reach);
  return reach;
}

// Values that have come back count as idle, and would be the first to leave again while the command
// waits for its others.
void keep_values(Context& context, int db) {
  if (context.limits.policy_is_lfu()) return;
  for_each_key(*context.spec, context.args, [&](size_t index) {
    const std::string_view name = context.args[index];
    const uint64_t* word = context.keyspace.find_word(context.hash(name), db, name);
    if (word != nullptr) set_idle_seconds(EntryTable::node(*word), 0, context.now_ms);
  });
}

void refuse(Context& context, std::string_view error) {
  if (context.failed) return;
  Session& session = context.session;
  // The leader's disk may do better.
  session.awaits_disk = session.read_permit != nullptr;
  if (session.awaits_disk) {
    session.awaits_lock = ReadPermit::kRefused;
  } else {
    context.error(error);
  }
}

}  // namespace

bool ColdGate::is_lost(std::string_view name) const {
  return !cold_.lost().empty() && cold_.lost().contains(keyspace_.hash(name).slot(), name);
}

bool ColdGate::refuses_lost(Context& context, std::string_view name) {
  if (!is_lost(name)) return false;
  refuse(context, std::string(kNotRead) + "the key has yet to be copied from the other racks");
  return true;
}

bool ColdGate::refuses_lost(Context& context) {
  if (cold_.lost().empty()) [[likely]]
    return false;
  std::vector<int> indexes;
  return CommandTable::key_indexes(*context.spec, context.args, &indexes) &&
         std::ranges::any_of(indexes, [&](int index) {
           return refuses_lost(context, context.args[static_cast<size_t>(index)]);
         });
}

bool ColdGate::refuses_growth(Context& context, int db) {
  if (!limit_.is_exceeded_by(context, db)) [[likely]]
    return false;
  refuse(context, kTooLargeToStore);
  return true;
}

void ColdGate::ask(Context& context, SlotIndex slot, std::string_view name, int db) {
  Session& session = context.session;
  if (context.failed) return;
  const std::string failure = cold_.take_failure(slot, db, name);
  if (!failure.empty()) return refuse(context, std::string(kNotRead) + failure);
  if (!session.awaits_disk && session.attempts.disk_asks >= kAsksMax) {
    return refuse(context, kTooMany);
  }
  bool is_new = cold_.want(slot, db, name, &session.attempts.disk_turn);
  if (is_new && !session.awaits_disk) ++session.attempts.disk_asks;
  session.awaits_disk = true;
}

bool ColdGate::holds_pages(Context& context, const Reach& reach) {
  Pager& pager = *keyspace_.pager();
  if (const std::string_view refusal = pager.refusal(reach); !refusal.empty()) {
    refuse(context, refusal);
    return true;
  }
  if (pager.admit(reach)) return false;
  const Entry* entry = reach.entry();
  ask(context, keyspace_.hash(entry->key()).slot(), entry->key(), entry->db());
  return true;
}

void ColdGate::ask_ahead(const CommandSpec& spec, Args args, int db, uint64_t turn) {
  if (!spec.has_arity(args)) return;
  for_each_key(spec, args, [&](size_t index) {
    KeyHash hash = keyspace_.hash(args[index]);
    // A script may hold the slot, and nobody takes over the loop of a thread that waits here.
    const auto lock = keyspace_.slot(hash.slot()).lock.guard_soon();
    if (!lock) return;
    Entry* cold = keyspace_.find_cold(hash, db, args[index]);
    if (cold == nullptr) return;
    if (cold->encoding() != Encoding::kCold) {
      Reach reach(cold);
      add_command({spec, args, index, /*is_recorded=*/false}, &reach);
      Pager& pager = *keyspace_.pager();
      if (reach.is_all() || !pager.refusal(reach).empty() || pager.admit(reach)) return;
    }
    cold_.want(hash.slot(), db, args[index], &turn);
  });
}

bool ColdGate::holds_key(Context& context, std::string_view name, int db) {
  if (refuses_lost(context, name)) return true;
  KeyHash hash = context.hash(name);
  Entry* cold = keyspace_.find_cold(hash, db, name);
  if (cold == nullptr) return false;
  if (context.in_exec) return !read_key(context, name, db, {});
  if (cold->encoding() == Encoding::kCold) {
    ask(context, hash.slot(), name, db);
    return true;
  }
  return holds_pages(context, reach_of(context, {}, cold));
}

bool ColdGate::holds_command(Context& context, int db, bool awaits_pages) {
  if (refuses_lost(context) || (awaits_pages && refuses_growth(context, db))) return true;
  bool holds = false;
  for_each_key(*context.spec, context.args, [&](size_t index) {
    const std::string_view name = context.args[index];
    const KeyHash hash = context.hash(name);
    Entry* cold = keyspace_.find_cold(hash, db, name);
    if (cold == nullptr) return;
    if (cold->encoding() == Encoding::kCold) {
      ask(context, hash.slot(), name, db);
      holds = true;
    } else if (awaits_pages) {
      const Reach reach = reach_of(context, index, cold);
      const bool is_chasing = context.session.attempts.disk_asks >= kPageAsksMax &&
                              cold->type() == Type::kList && !reach.is_all() &&
                              reach.missing() <= kReadLockedMax;
      holds |= is_chasing ? !read_key(context, name, db, index) : holds_pages(context, reach);
    }
  });
  if (context.session.attempts.disk_asks > 1) [[unlikely]]
    keep_values(context, db);
  return holds;
}

bool ColdGate::read_now(Context& context) {
  if (refuses_growth(context, context.db)) return false;
  if (!keyspace_.has_chilled()) return true;
  if (refuses_lost(context)) return false;
  for (bool has_all = false; !has_all && !context.failed;) {
    has_all = true;
    for_each_key(*context.spec, context.args, [&](size_t index) {
      has_all &= read_key(context, context.args[index], context.db, index);
    });
  }
  return !context.failed;
}

bool ColdGate::read_now(Context& context, const Waiter& waiter, std::string_view name) {
  if (refuses_lost(context)) return false;
  if (waiter.has_destination && !read_value(context, waiter.destination, context.db)) return false;
  // A push needs no page of its destination, but a member does.
  const bool moves_members = waiter.has_destination && waiter.type == Type::kZSet;
  for_each_key(*context.spec, context.args, [&](size_t index) {
    const std::string_view key = context.args[index];
    if (key == name || moves_members) (void)read_key(context, key, context.db, index);
  });
  return !context.failed;
}

bool ColdGate::read_value(Context& context, std::string_view name, int db) {
  const KeyHash hash = context.hash(name);
  if (context.failed || !keyspace_.is_all_cold(hash, db, name)) return !context.failed;
  if (cold_.is_far_over()) {
    refuse(context, kTooMany);
  } else if (const std::string failure = cold_.read_now(hash.slot(), db, name); !failure.empty()) {
    refuse(context, std::string(kNotRead) + failure);
  }
  return !context.failed;
}

bool ColdGate::read_key(Context& context, std::string_view name, int db,
                        std::optional<size_t> index) {
  while (!context.failed) {
    Entry* cold = keyspace_.find_cold(context.hash(name), db, name);
    if (cold == nullptr) return true;
    if (cold->encoding() == Encoding::kCold) return read_value(context, name, db);
    Pager& pager = *keyspace_.pager();
    const Reach reach = reach_of(context, index, cold);
    if (const std::string_view refusal = pager.refusal(reach, context.in_exec); !refusal.empty()) {
      refuse(context, refusal);
    } else if (reach.missing() == 0 && pager.admit(reach)) {
      return !reach.is_undecided();
    } else if (context.in_exec && cold_.is_far_over()) {
      refuse(context, kTooMany);
    } else if (const std::string failure = pager.read_now(reach); !failure.empty()) {
      refuse(context, std::string(kNotRead) + failure);
    }
  }
  return false;
}

bool ColdGate::holds_waiters(Context& context, const std::vector<SlotIndex>& slots) {
  if (context.holds_all) return false;
  const auto has_changed = [this](SlotIndex index) {
    const auto& side = keyspace_.slot(index).side;
    return side != nullptr && side->has_changed();
  };
  // A read makes no list ready.
  if ((context.spec->flags & kReadonly) != 0 && std::ranges::none_of(slots, has_changed))
    return false;
  bool holds = false;
  const auto ask_for = [&](const std::string& name, int db) {
    // Only the waiter is refused for a lost key.
    if (!is_lost(name)) holds |= holds_key(context, name, db);
  };
  for (SlotIndex index : slots) {
    const auto& side = keyspace_.slot(index).side;
    if (side != nullptr) side->for_each_cold(keyspace_, ask_for);
  }
  return holds;
}

}  // namespace dyno
