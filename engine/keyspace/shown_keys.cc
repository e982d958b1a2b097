// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/shown_keys.h"

#include <algorithm>
#include <vector>

namespace dyno {
namespace {

// Calls visit(index, slot) under the lock of each slot with keys that are not foreign. False if
// none are foreign, or a long script has a slot.
bool visit_own_slots(Keyspace& keyspace, const ShownKeys& shown, const auto& visit) {
  constexpr int64_t kLookUs = 2000;
  if (keyspace.foreign_tokens() == nullptr) return false;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    const auto index = static_cast<SlotIndex>(i);
    if (shown.are_foreign(tokens_of(index))) continue;
    Slot& slot = keyspace.slot(index);
    while (!slot.lock.lock_within(kLookUs)) {
      if (keyspace.busy_slots().of(index) != BusyWith::kNothing) return false;
    }
    const SlotLock::Guard lock(slot.lock, std::adopt_lock);
    if (slot.table.size() != 0) visit(index, slot);
  }
  return true;
}

void visit_own_entries(Slot& slot, const ShownKeys& shown, bool are_all_own, const auto& visit) {
  (void)slot.table.for_each([&](const uint64_t* word) {
    const Entry* entry = EntryTable::node(*word);
    if (are_all_own || shown.have(entry)) visit(entry, (*word & kWordHasDeadline) != 0);
    return true;
  });
}

// By their physical numbers.
std::vector<int> databases_with_keys(const Keyspace& keyspace) {
  std::vector<int> found;
  for (int db = 0; db < keyspace.database_end(); ++db) {
    if (keyspace.key_count(db) != 0) found.push_back(keyspace.physical_db(db));
  }
  return found;
}

// Which of `dbs` the locked slot has keys of; -1 if that may be several.
int only_database(Keyspace& keyspace, SlotIndex index, const std::vector<int>& dbs) {
  int only = -1;
  for (const int db : dbs) {
    if (!keyspace.databases().may_have(index, db)) continue;
    if (only != -1) return -1;
    only = db;
  }
  return only;
}

}  // namespace

const TokenRange* ShownKeys::first_foreign(TokenRange tokens) const {
  if (foreign_ == nullptr) return nullptr;
  const auto found = std::ranges::lower_bound(*foreign_, tokens.first, {}, &TokenRange::last);
  return found == foreign_->end() || found->first > tokens.last ? nullptr : &*found;
}

bool ShownKeys::are_foreign(TokenRange tokens) const {
  const TokenRange* range = first_foreign(tokens);
  return range != nullptr && range->covers(tokens);
}

bool ShownKeys::have(const Entry* entry) const {
  if (foreign_ == nullptr) return true;
  const Token token = keyspace_.hash(entry->key()).token;
  return !are_foreign({token, token});
}

std::map<int, KeyCounts> count_own_keys_by_db(Keyspace& keyspace, bool may_lock) {
  const ShownKeys shown(keyspace);
  const std::vector<int> dbs = databases_with_keys(keyspace);
  std::map<int, KeyCounts> counts;
  const auto add = [&](int physical_db, int64_t keys, int64_t expires) {
    KeyCounts& sum = counts[keyspace.client_db(physical_db)];
    sum.keys += keys;
    sum.expires += expires;
  };
  const bool has_counted =
      may_lock && visit_own_slots(keyspace, shown, [&](SlotIndex index, Slot& slot) {
        const bool are_all_own = shown.have_all_of(index);
        const int db = are_all_own ? only_database(keyspace, index, dbs) : -1;
        if (db != -1) return add(db, slot.table.size(), slot.deadline_count);
        visit_own_entries(slot, shown, are_all_own, [&](const Entry* entry, bool expires) {
          add(entry->db(), 1, expires ? 1 : 0);
        });
      });
  if (has_counted) return counts;
  counts.clear();
  for (const int physical_db : dbs) {
    const int db = keyspace.client_db(physical_db);
    counts[db] = {keyspace.key_count(db), keyspace.deadline_count(db)};
  }
  return counts;
}

int64_t count_own_keys(Keyspace& keyspace) {
  const ShownKeys shown(keyspace);
  int64_t own = 0;
  const bool has_counted = visit_own_slots(keyspace, shown, [&](SlotIndex index, Slot& slot) {
    if (shown.have_all_of(index)) {
      own += slot.table.size();
    } else {
      visit_own_entries(slot, shown, /*are_all_own=*/false, [&](const Entry*, bool) { ++own; });
    }
  });
  return has_counted ? own : keyspace.key_count();
}

}  // namespace dyno
