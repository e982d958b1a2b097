// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/keyspace.h"

#include <sys/random.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/fixed_draws.h"
#include "engine/base/stats.h"
#include "engine/keyspace/blessed_keys.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/keyspace/key_tracker.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/slot_side.h"
#include "engine/keyspace/value.h"
#include "protocol/check.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace dyno {
namespace {

// The hash seed of this process' keyspace, which EntryTraits needs when a table splits. A process
// serves one ring, so it has one.
uint64_t process_hash_seed = 0;

// Resets the counters of keys after all tables were given away with their entries.
void forget_counts(int database_end) {
  for (int db = 0; db < database_end; ++db) {
    stats().keys.add(db, -sum_stats([&](ThreadStats& s) { return s.keys.get(db); }));
    stats().deadlines.add(db, -sum_stats([&](ThreadStats& s) { return s.deadlines.get(db); }));
  }
  stats().cold_keys.add(-Keyspace::cold_count());
}

// Set by tests, before anything reads it.
std::optional<uint64_t> fixed_element_seed;

}  // namespace

uint32_t EntryTraits::position(const Entry* entry) {
  return position_in_slot(hash_key(entry->key(), process_hash_seed).inner, entry->db());
}

void SlotSideDelete::operator()(SlotSide* side) const {
  delete side;
}

void fix_element_seed(uint64_t seed) {
  fixed_element_seed = seed;
}

uint64_t element_seed() {
  static const uint64_t seed = [] {
    if (fixed_element_seed) return *fixed_element_seed;
    uint64_t drawn = 0;
    DYNO_CHECK(::getrandom(&drawn, sizeof(drawn), 0) == sizeof(drawn));
    return drawn;
  }();
  return seed;
}

uint32_t element_position(std::string_view element) {
  static const uint64_t seed = element_seed();
  return static_cast<uint32_t>(XXH3_64bits_withSeed(element.data(), element.size(), seed) >> 32);
}

Keyspace::Keyspace(const HashRule& hash_rule)
    : hash_rule_(hash_rule),
      deadlines_(std::make_unique<SlotDeadlines>()),
      cold_counts_(std::make_unique<std::atomic<uint32_t>[]>(kSlotCount)),
      reclaimer_(std::make_unique<Reclaimer>()),
      blessed_(std::make_unique<BlessedKeys>()) {
  // Other threads may be reading it if this is not the process' first keyspace.
  if (process_hash_seed != hash_rule.seed) process_hash_seed = hash_rule.seed;
}

// flush() resets counters of the whole process, so a keyspace without keys must not call it.
Keyspace::~Keyspace() {
  const bool is_empty = std::all_of(slots_.begin(), slots_.end(),
                                    [](const Slot& slot) { return slot.table.empty(); });
  lock_all();
  if (!is_empty) flush(-1, /*lazy=*/false);
  unlock_all();
  // One that was emptied key by key may still have its directory.
  for (uint32_t i = 0; i < kSlotCount; ++i) slots_[i].table.release();
  reclaimer_->finish();
}

int Keyspace::client_db(int physical_db) const {
  if (this->physical_db(physical_db) == physical_db) return physical_db;
  int db = 0;
  while (this->physical_db(db) != physical_db) ++db;
  return db;
}

void Keyspace::swap_dbs(int a, int b) {
  databases_->note_use(std::max(a, b));
  const int physical_a = physical_db(a);
  swaps_.of(a)[place_in_group(a)].store(a ^ physical_db(b), std::memory_order_relaxed);
  swaps_.of(b)[place_in_group(b)].store(b ^ physical_a, std::memory_order_relaxed);
  observers_.tell_change_of_all();
}

int64_t Keyspace::key_count(int db) const {
  const int physical = physical_db(db);
  return sum_stats([&](ThreadStats& s) { return s.keys.get(physical); });
}

int64_t Keyspace::key_count() const {
  return sum_stats([](ThreadStats& s) { return s.keys.sum(); });
}

int64_t Keyspace::deadline_count(int db) const {
  const int physical = physical_db(db);
  return sum_stats([&](ThreadStats& s) { return s.deadlines.get(physical); });
}

void Keyspace::hide(const SlotBits& hidden) {
  for (size_t word = 0; word < hidden_.size(); ++word) {
    uint64_t bits = 0;
    for (size_t bit = 0; bit < 64; ++bit) bits |= uint64_t{hidden[word * 64 + bit]} << bit;
    hidden_[word].store(bits, std::memory_order_relaxed);
  }
  hides_.store(hidden.any(), std::memory_order_relaxed);
}

void Keyspace::set_foreign_tokens(std::vector<TokenRange> ranges) {
  const std::lock_guard lock(foreign_mutex_);
  has_foreign_.store(!ranges.empty());
  foreign_ =
      ranges.empty() ? nullptr : std::make_shared<std::vector<TokenRange>>(std::move(ranges));
}

Keyspace::Tokens Keyspace::foreign_tokens() const {
  if (!has_foreign_.load()) return nullptr;
  const std::lock_guard lock(foreign_mutex_);
  return foreign_;
}

template <class SlotAt>
Keyspace::Locking Keyspace::lock_in_order(size_t count, const SlotAt& slot_at, bool gives_up,
                                          int gives_way) {
  constexpr int64_t kLookUs = 2000;  // How soon it gives way, or gives up.
  Locking locking;
  size_t held = 0;
  const auto unlock_held = [&] {
    while (held > 0) slots_[slot_at(--held)].lock.unlock();
  };
  const auto is_busy = [&](size_t index) {
    if (gives_up) locking.busy_with = busy_slots_->of(static_cast<SlotIndex>(index));
    return locking.busy_with != BusyWith::kNothing;
  };
  while (held < count) {
    const size_t index = slot_at(held);
    SlotLock& next = slots_[index].lock;
    if (next.try_lock()) [[likely]] {
      ++held;
      continue;
    }
    locking.has_waited = true;
    if (is_busy(index)) {
      unlock_held();
      return locking;
    }
    if (next.lock_within(kLookUs)) {
      ++held;
    } else if (held > 0 && (out_of_order_.load() != 0 || gives_way-- > 0)) {
      unlock_held();
      while (!next.lock_within(gives_up ? kLookUs : SlotLock::kForEver)) {
        if (is_busy(index)) return locking;
      }
      next.unlock();
    }
  }
  return locking;
}

bool Keyspace::lock(std::span<const SlotIndex> slots) {
  const auto slot_at = [&](size_t i) { return slots[i]; };
  return lock_in_order(slots.size(), slot_at, /*gives_up=*/false).has_waited;
}

void Keyspace::lock_all() {
  lock_in_order(kSlotCount, std::identity(), /*gives_up=*/false);
}

Keyspace::Locking Keyspace::lock_unless_busy(std::span<const SlotIndex> slots) {
  const auto slot_at = [&](size_t i) { return slots[i]; };
  return lock_in_order(slots.size(), slot_at, /*gives_up=*/true);
}

Keyspace::Locking Keyspace::lock_all_unless_busy() {
  return lock_in_order(kSlotCount, std::identity(), /*gives_up=*/true);
}

Keyspace::Locking Keyspace::lock_all_giving_way() {
  constexpr int kTimes = 8;
  return lock_in_order(kSlotCount, std::identity(), /*gives_up=*/true, kTimes);
}

void Keyspace::unlock_all() {
  // So many are swept in some milliseconds.
  constexpr int64_t kFewKeys = 10'000;
  const int64_t flushed = std::exchange(flushed_keys_, 0);
  sweep_.release(sweep_.has_work() && key_count() + flushed > kFewKeys);
}

bool Keyspace::is_alone(int db) const {
  for (int other = 0; other < database_end(); ++other) {
    if (other != db && key_count(other) != 0) return false;
  }
  return true;
}

void Keyspace::flush(int db, bool lazy) {
  defer_flush(db);
  sweep_.finish();
  if (!lazy) reclaimer_->finish();
}

bool Keyspace::defer_flush(int db) {
  if (db >= 0 && !is_alone(db)) {
    sweep_.defer([this, physical = physical_db(db)](SlotIndex index) {
      flush_slot(slots_[index], physical);
    });
    return false;
  }
  struct Taken {
    std::unique_ptr<EntryTable[]> tables = std::make_unique<EntryTable[]>(kSlotCount);
    int64_t entries = 0;
    uint32_t slots = 0;
  };
  // Otherwise there is nothing to do that would take long.
  const bool has_other_work = sweep_.has_work();
  sweep_.defer([this, taken = std::make_shared<Taken>()](SlotIndex index) {
    Slot& slot = slots_[index];
    if (slot.side != nullptr) {
      slot.side->note_flush();
      slot.side->touch_if([&](int watched_db, std::string_view key) {
        uint32_t position = position_in_slot(hash(key).inner, watched_db);
        return slot.table.find(position, {key, watched_db}) != nullptr;
      });
    }
    taken->entries += slot.table.size();
    taken->tables[index].steal(slot.table);
    slot.deadline_count = 0;
    blessed_->clear(index);
    deadlines_->clear(index);
    cold_counts_[index].store(0, std::memory_order_relaxed);
    if (++taken->slots == kSlotCount) reclaimer_->give(std::move(taken->tables), taken->entries);
  });
  flushed_keys_ = key_count();
  if (!has_other_work) sweep_.finish();
  if (cold_ != nullptr) cold_->forget_all();
  if (paged_ != nullptr) paged_->forget_all();
  forget_counts(database_end());
  observers_.tell_change_of_all();
  return true;
}

void Keyspace::touch(const Slot& slot, int physical_db, std::string_view key, uint64_t by) const {
  const KeyChange change{physical_db, key, by};
  if (slot.side != nullptr) slot.side->on_change(change);
  if (observers_.want_changes()) observers_.tell_change(change);
}

void Keyspace::set_tracker(KeyTracker* tracker) {
  KeyTracker* const former = tracker_.exchange(tracker);
  if (former == tracker) return;
  if (former != nullptr) observers_.unsubscribe(*former);
  if (tracker != nullptr) observers_.subscribe(*tracker, {.changes = true});
}

void Keyspace::flush_slot(Slot& slot, int physical_db,
                          const std::function<bool(const Entry&)>& spares, bool is_told) {
  DYNO_CHECK(slot.lock.is_locked());
  if (physical_db >= 0 && !databases_->may_have(index_of(slot), physical_db)) return;
  if (slot.side != nullptr) slot.side->note_flush();
  if (physical_db >= 0 && spares == nullptr) databases_->note_none(index_of(slot), physical_db);
  std::vector<Entry*> going;
  slot.table.for_each([&](uint64_t* word) {
    Entry* entry = EntryTable::node(*word);
    if (physical_db >= 0 && entry->db() != physical_db) return true;
    if (spares == nullptr || !spares(*entry)) going.push_back(entry);
    return true;
  });
  for (Entry* entry : going) {
    uint32_t position = EntryTraits::position(entry);
    uint64_t* word = slot.table.find(position, {entry->key(), entry->db()});
    if (is_told && slot.side == nullptr) {
      remove(slot, position, word);
    } else {
      remove_and_touch(slot, position, word);
    }
  }
}

uint64_t* Keyspace::insert(Slot& slot, uint32_t position, Entry* entry) {
  DYNO_CHECK(slot.lock.is_locked());
  bool has_deadline = entry->has_deadline();
  uint64_t* word = slot.table.insert(position, entry, has_deadline ? kWordHasDeadline : 0);
  const int db = entry->db();
  stats().keys.add(db);
  databases_->note_key(index_of(slot), db);
  if (has_deadline) {
    ++slot.deadline_count;
    stats().deadlines.add(db);
    note_deadline(slot, entry->deadline());
  }
  note_element_deadline(slot, word);
  return word;
}

bool Keyspace::may_expire_by(KeyHash hash, int physical_db, std::string_view name,
                             int64_t unix_ms) const {
  const uint64_t* word = find_word(hash, physical_db, name);
  if (word == nullptr || (EntryTable::flags(*word) & kWordHasDeadline) == 0) return false;
  const Entry* entry = EntryTable::node(*word);
  if (entry->is_expired(unix_ms)) return true;
  const auto next_deadline = value_ops(entry->type()).next_deadline;
  if (next_deadline == nullptr) return false;
  if ((EntryTable::flags(*word) & kWordCold) != 0) return true;
  const int64_t soonest_ms = next_deadline(entry);
  return soonest_ms >= 0 && soonest_ms <= unix_ms;
}

bool Keyspace::is_blessed(int physical_db, std::string_view name) const {
  return blessed_->count() != 0 && blessed_->has(hash(name).slot(), physical_db, name);
}

// Has a key swept that arrives with deadlines of elements, for example by COPY.
void Keyspace::note_element_deadline(Slot& slot, uint64_t* word) {
  const Entry* entry = EntryTable::node(*word);
  if (!has_timed_elements(entry->type())) [[likely]]
    return;
  const int64_t soonest_ms = next_element_deadline(entry);
  if (soonest_ms < 0) return;
  set_deadline_flag(slot, word, true);
  note_deadline(slot, soonest_ms);
}

void Keyspace::remove(Slot& slot, uint32_t position, uint64_t* word) {
  reclaimer_->give(take(slot, position, word));
}

void Keyspace::remove_and_touch(Slot& slot, uint32_t position, uint64_t* word) {
  Entry* entry = take(slot, position, word);
  touch(slot, entry->db(), entry->key());
  reclaimer_->give(entry);
}

Entry* Keyspace::take(Slot& slot, uint32_t position, uint64_t* word) {
  DYNO_CHECK(slot.lock.is_locked());
  if (EntryTable::flags(*word) & kWordCold) [[unlikely]]
    end_cold(slot, word);
  Entry* entry = EntryTable::node(*word);
  if (entry->has_copy()) [[unlikely]]
    end_copy(slot, word);
  const int db = entry->db();
  if (EntryTable::flags(*word) & kWordHasDeadline) --slot.deadline_count;
  if (entry->has_deadline()) stats().deadlines.add(db, -1);
  stats().keys.add(db, -1);
  if (blessed_->count() != 0) [[unlikely]]
    blessed_->erase(index_of(slot), db, entry->key());
  slot.table.erase(position, word);
  return entry;
}

void Keyspace::chill(Slot& slot, uint64_t* word) {
  DYNO_CHECK(slot.lock.is_locked());
  Entry* old = EntryTable::node(*word);
  DYNO_CHECK(cold_ != nullptr && old->encoding() != Encoding::kCold);
  if (!has_chilled()) has_chilled_.store(true, std::memory_order_relaxed);
  // A hash may still be flagged for fields that have lost their deadlines, and sweeps visit flagged
  // words.
  set_deadline_flag(slot, word, old->has_deadline());
  Entry* cold = Entry::make_like(old, old->type(), Encoding::kCold, 0);
  cold->set_has_copy(false);
  EntryTable::set_node(word, cold);
  EntryTable::set_flags(word, EntryTable::flags(*word) | kWordCold);
  count_cold(slot, 1);
  reclaimer_->give(old);
}

void Keyspace::mark_paged(const Slot& slot, uint64_t* word) {
  DYNO_CHECK(slot.lock.is_locked() && (EntryTable::flags(*word) & kWordCold) == 0);
  if (!has_chilled()) has_chilled_.store(true, std::memory_order_relaxed);
  end_copy(slot, word);
  EntryTable::set_flags(word, EntryTable::flags(*word) | kWordCold);
  count_cold(slot, 1);
}

void Keyspace::warm(const Slot& slot, uint64_t* word) {
  EntryTable::set_flags(word, EntryTable::flags(*word) & ~kWordCold);
  count_cold(slot, -1);
}

void Keyspace::count_cold(const Slot& slot, int delta) {
  stats().cold_keys.add(delta);
  std::atomic<uint32_t>& count = cold_counts_[index_of(slot)];
  count.store(count.load(std::memory_order_relaxed) + static_cast<uint32_t>(delta),
              std::memory_order_relaxed);
}

void Keyspace::end_cold(const Slot& slot, uint64_t* word) {
  Entry* entry = EntryTable::node(*word);
  warm(slot, word);
  if (entry->encoding() != Encoding::kCold) return paged_->forget(entry);
  cold_->forget(index_of(slot), entry->db(), entry->key());
}

void Keyspace::end_copy(const Slot& slot, uint64_t* word) {
  if (word == nullptr || cold_ == nullptr) return;
  Entry* entry = EntryTable::node(*word);
  if (!entry->has_copy()) return;
  entry->set_has_copy(false);
  cold_->forget(index_of(slot), entry->db(), entry->key());
}

Entry* Keyspace::find_cold(KeyHash hash, int physical_db, std::string_view name) const {
  const uint64_t* word = find_word(hash, physical_db, name);
  const bool is_cold = word != nullptr && (EntryTable::flags(*word) & kWordCold) != 0;
  return is_cold ? EntryTable::node(*word) : nullptr;
}

Entry* Keyspace::find_paged(KeyHash hash, int physical_db, std::string_view name) const {
  Entry* cold = find_cold(hash, physical_db, name);
  return cold != nullptr && cold->encoding() != Encoding::kCold ? cold : nullptr;
}

bool Keyspace::is_all_cold(KeyHash hash, int physical_db, std::string_view name) const {
  const Entry* cold = find_cold(hash, physical_db, name);
  return cold != nullptr && cold->encoding() == Encoding::kCold;
}

int64_t Keyspace::cold_count() {
  return sum_stats([](ThreadStats& s) { return s.cold_keys.get(); });
}

void Keyspace::replace(Slot& slot, uint64_t* word, Entry* fresh) {
  if (EntryTable::flags(*word) & kWordCold) [[unlikely]]
    end_cold(slot, word);
  Entry* old = EntryTable::node(*word);
  if (old->has_copy()) [[unlikely]] {
    end_copy(slot, word);
    fresh->set_has_copy(false);
  }
  const int db = old->db();
  if (old->has_deadline() != fresh->has_deadline()) {
    stats().deadlines.add(db, fresh->has_deadline() ? 1 : -1);
  }
  EntryTable::set_node(word, fresh);
  set_deadline_flag(slot, word, fresh->has_deadline());
  if (fresh->has_deadline()) note_deadline(slot, fresh->deadline());
  note_element_deadline(slot, word);
  reclaimer_->give(old);
}

void Keyspace::set_deadline_flag(Slot& slot, uint64_t* word, bool has_deadline) {
  uint64_t flags = EntryTable::flags(*word);
  if (((flags & kWordHasDeadline) != 0) == has_deadline) return;
  EntryTable::set_flags(word, flags ^ kWordHasDeadline);
  slot.deadline_count += has_deadline ? 1 : -1;
}

}  // namespace dyno
