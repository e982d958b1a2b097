// SPDX-License-Identifier: Apache-2.0
//
// The data set: 16384 slots, each with its lock, its table of entries and, rarely, a side structure
// for clients that watch or wait. All databases of a slot share its table; an entry holds the
// number of its database, which is also mixed into its position.
//
// Locks: code that touches a slot's table or entries holds the slot's lock. Several slots are
// locked in ascending order, by lock(). The executor locks the slots of a command's keys before its
// body runs.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/limits.h"
#include "engine/base/slot_array.h"
#include "engine/keyspace/busy_slots.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_observer.h"
#include "engine/keyspace/slot_databases.h"
#include "engine/keyspace/slot_deadlines.h"
#include "engine/keyspace/slot_lock.h"
#include "engine/keyspace/slot_sweep.h"
#include "engine/keyspace/table.h"
#include "protocol/token_range.h"

namespace dyno {

class BlessedKeys;
class ColdKeys;
class KeyTracker;
class PagedValues;
class Pager;
class Reclaimer;
class SlotSide;
struct SlotSideDelete {
  void operator()(SlotSide* side) const;
};

// Gives equal keys of different databases different positions.
[[nodiscard]] inline uint32_t position_in_slot(uint32_t inner, int db) {
  return inner ^ (static_cast<uint32_t>(db) * 0x9e3779b9u);
}

struct EntryTraits {
  using Node = Entry;
  struct Key {
    std::string_view name;
    int db;
  };
  [[nodiscard]] static bool equal(const Entry* entry, const Key& key) {
    return entry->key() == key.name && entry->db() == key.db;
  }
  [[nodiscard]] static uint32_t position(const Entry* entry);
};

using EntryTable = Table<EntryTraits>;

// Flags of an entry's word, so that sweeps need not touch the entry.
inline constexpr uint64_t kWordHasDeadline = 1;  // The key, or one of its elements, will expire.
inline constexpr uint64_t kWordCold = 2;         // Its value is on disk, or paged.

struct Slot {
  SlotLock lock;
  // Words with kWordHasDeadline.
  uint32_t deadline_count = 0;
  EntryTable table;
  std::unique_ptr<SlotSide, SlotSideDelete> side;
};
static_assert(sizeof(Slot) == 32);

class Keyspace {
 public:
  explicit Keyspace(const HashRule& hash_rule);
  ~Keyspace();
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  [[nodiscard]] Slot& slot(SlotIndex index) { return slots_[index]; }
  [[nodiscard]] const HashRule& hash_rule() const { return hash_rule_; }
  // Then only database 0 may be used.
  [[nodiscard]] bool is_redis_cluster() const { return hash_rule_.tokens == TokenHash::kCrc16; }
  [[nodiscard]] KeyHash hash(std::string_view key) const { return hash_key(key, hash_rule_); }

  // Databases: clients' numbers map to physical ones, so that SWAPDB is O(1). The mapping changes
  // only while all slots are locked.
  [[nodiscard]] int physical_db(int db) const {
    const Swaps* swaps = swaps_.find(db);
    if (swaps == nullptr) return db;
    return db ^ (*swaps)[place_in_group(db)].load(std::memory_order_relaxed);
  }
  // The number by which clients know a physical database.
  [[nodiscard]] int client_db(int physical_db) const;
  void swap_dbs(int a, int b);
  [[nodiscard]] SlotDatabases& databases() { return *databases_; }
  // No database from this one on has had keys or was swapped, by either of its numbers.
  [[nodiscard]] int database_end() const { return databases_->end(); }
  [[nodiscard]] bool has_further_databases() const { return database_end() > kFirstDatabaseCount; }

  // Keys of a client's database, including those past their deadline but not yet removed.
  [[nodiscard]] int64_t key_count(int db) const;
  [[nodiscard]] int64_t deadline_count(int db) const;
  // Of all databases.
  [[nodiscard]] int64_t key_count() const;

  // Commands over all keys skip hidden slots: those whose keys another node reports to clients of
  // Redis Cluster, which ask all nodes and add up the answers. Any thread.
  using SlotBits = std::bitset<kSlotCount>;
  void hide(const SlotBits& hidden);
  [[nodiscard]] bool is_hidden(SlotIndex index) const {
    return (hidden_[index / 64].load(std::memory_order_relaxed) >> index % 64 & 1) != 0;
  }
  [[nodiscard]] bool hides_some() const { return hides_.load(std::memory_order_relaxed); }
  // They also skip foreign keys, which this node has only while they move to it or away from it.
  // The ranges ascend and do not touch; null: there are none. Any thread.
  using Tokens = std::shared_ptr<const std::vector<TokenRange>>;
  void set_foreign_tokens(std::vector<TokenRange> ranges);
  [[nodiscard]] Tokens foreign_tokens() const;

  // Locks slots that are given in ascending order, so that no two callers wait for each other;
  // returns whether it had to wait.
  bool lock(std::span<const SlotIndex> slots);
  void lock_all();
  // Slots with deferred work stay locked until that is done.
  void unlock_all();
  [[nodiscard]] SlotSweep& sweep() { return sweep_; }
  // The same two, but they give up at a slot that a long script holds. No slot is locked then.
  struct Locking {
    bool has_waited = false;
    BusyWith busy_with = BusyWith::kNothing;
  };
  [[nodiscard]] Locking lock_unless_busy(std::span<const SlotIndex> slots);
  [[nodiscard]] Locking lock_all_unless_busy();
  // Likewise, but it holds no slot while it waits for a long command, the first few times.
  [[nodiscard]] Locking lock_all_giving_way();
  [[nodiscard]] BusySlots& busy_slots() { return *busy_slots_; }
  // While one of these exists, its command, which holds slots already, may lock others in any
  // order: all who wait for a slot in lock() give way, and hold none meanwhile.
  class OutOfOrder {
   public:
    explicit OutOfOrder(Keyspace& keyspace)
        : count_(keyspace.out_of_order_), is_first_(count_.fetch_add(1) == 0) {}
    ~OutOfOrder() { count_.fetch_sub(1); }
    OutOfOrder(const OutOfOrder&) = delete;
    OutOfOrder& operator=(const OutOfOrder&) = delete;

    // No other command was doing so: two such commands may wait for each other.
    [[nodiscard]] bool is_first() const { return is_first_; }

   private:
    std::atomic<int>& count_;
    const bool is_first_;
  };

  // Empties the client's database `db`, or all with -1. All slots are locked by the caller. With
  // `lazy` the memory is freed in slices afterwards, else before flush() returns.
  void flush(int db, bool lazy);
  // The same as deferred work, with `lazy`. The counts of keys are right at once if it returns
  // true.
  bool defer_flush(int db);
  // Only the client's database `db` has keys, so that flush() costs the same for any size.
  [[nodiscard]] bool is_alone(int db) const;
  // Removes the keys of one physical database, or of all with -1, from one locked slot; except
  // those for which spares() is true. `is_told`: the observers have heard of a change of all.
  void flush_slot(Slot& slot, int physical_db,
                  const std::function<bool(const Entry&)>& spares = nullptr, bool is_told = false);

  // Inserts the entry of a key that does not exist; returns its word. The slot is locked.
  uint64_t* insert(Slot& slot, uint32_t position, Entry* entry);
  // Takes the entry at `word` out of its table and gives it to the reclaimer, which frees large
  // values in slices.
  void remove(Slot& slot, uint32_t position, uint64_t* word);
  // The same, and then touch().
  void remove_and_touch(Slot& slot, uint32_t position, uint64_t* word);
  // As remove(), but the caller gets the entry.
  [[nodiscard]] Entry* take(Slot& slot, uint32_t position, uint64_t* word);
  // Puts `fresh` in place of the entry at `word`, whose value is freed; same key, same database.
  void replace(Slot& slot, uint64_t* word, Entry* fresh);
  // Frees the value of the entry at `word`, which has been written to disk. The key stays, and is
  // cold until replace() or warm().
  void chill(Slot& slot, uint64_t* word);
  // The cold key at `word` counts as having a value, which the caller is about to put in place. The
  // copy on disk stays valid: the caller marks the new entry with has_copy.
  void warm(const Slot& slot, uint64_t* word);
  // The value at `word` is paged, so its key is cold until warm().
  void mark_paged(const Slot& slot, uint64_t* word);
  // The value at `word` has changed, so its copy on disk, if any, is obsolete. Does nothing when
  // `word` is null.
  void end_copy(const Slot& slot, uint64_t* word);
  [[nodiscard]] bool has_cold_keys() const { return cold_ != nullptr; }
  // Some key is cold, or has been.
  [[nodiscard]] bool has_chilled() const { return has_chilled_.load(std::memory_order_relaxed); }
  // Null where all values stay in memory.
  [[nodiscard]] ColdKeys* cold_keys() const { return cold_; }
  // The key's word in its slot's table, even if it has expired; else null. Its slot is locked.
  [[nodiscard]] const uint64_t* find_word(KeyHash hash, int physical_db,
                                          std::string_view name) const {
    const Slot& slot = slots_[hash.slot()];
    return slot.table.find(position_in_slot(hash.inner, physical_db), {name, physical_db});
  }
  // Whether the key, or an element of it, may have a deadline up to then. Its slot is locked.
  [[nodiscard]] bool may_expire_by(KeyHash hash, int physical_db, std::string_view name,
                                   int64_t unix_ms) const;
  // The key's entry if its value is on disk or paged, else null. Its slot is locked.
  [[nodiscard]] Entry* find_cold(KeyHash hash, int physical_db, std::string_view name) const;
  // The same if it is paged.
  [[nodiscard]] Entry* find_paged(KeyHash hash, int physical_db, std::string_view name) const;
  [[nodiscard]] bool is_cold(KeyHash hash, int physical_db, std::string_view name) const {
    return find_cold(hash, physical_db, name) != nullptr;
  }
  // Cold, and not paged.
  [[nodiscard]] bool is_all_cold(KeyHash hash, int physical_db, std::string_view name) const;
  // Null where no value is ever paged.
  [[nodiscard]] Pager* pager() const { return pager_; }
  // The keyspace only hands `pager` out, and itself calls `paged`.
  void set_pager(Pager* pager, PagedValues* paged) {
    pager_ = pager;
    paged_ = paged;
  }
  // `cold` is told when cold keys cease to be cold. To be called before the first key becomes cold.
  void set_cold_keys(ColdKeys* cold) { cold_ = cold; }
  [[nodiscard]] static int64_t cold_count();
  // Those of one slot. Any thread, without the lock.
  [[nodiscard]] uint32_t cold_count(SlotIndex index) const {
    return cold_counts_[index].load(std::memory_order_relaxed);
  }

  [[nodiscard]] KeyObservers& observers() { return observers_; }
  // Called after a key has got a new value, or has gone: tells the observers, and the slot's own
  // (SlotSide). `by` is as in KeyChange. The key's slot is locked.
  void touch(const Slot& slot, int physical_db, std::string_view key, uint64_t by = 0) const;
  // Null while no client keeps copies of values. Setting it subscribes it.
  [[nodiscard]] KeyTracker* tracker() const { return tracker_.load(std::memory_order_relaxed); }
  void set_tracker(KeyTracker* tracker);
  // Classes of events that are published (key_events.h); 0: none. Any thread.
  [[nodiscard]] uint32_t told_events() const { return observers_.wanted_events(); }

  // Sets or clears a word's kWordHasDeadline and keeps the count.
  void set_deadline_flag(Slot& slot, uint64_t* word, bool has_deadline);
  // Something in this slot expires at `at_ms`: the slot is swept soon after.
  void note_deadline(const Slot& slot, int64_t at_ms) {
    deadlines_->bring_forward(index_of(slot), at_ms);
  }
  [[nodiscard]] SlotDeadlines& deadlines() { return *deadlines_; }
  // Until then, commands that only read leave the data set as it is: they hide what has expired
  // instead of removing it. Any thread.
  void keep_expired(int64_t until_ms) { keeps_expired_until_ms_.store(until_ms); }
  [[nodiscard]] bool keeps_expired(int64_t now_ms) const {
    return now_ms < keeps_expired_until_ms_.load() || now_ms > expiry_limit_ms();
  }
  // Likewise for a replica that may lack the extension of a deadline: only what had expired by then
  // is swept. Any thread.
  void limit_expiry(int64_t unix_ms) { expiry_limit_ms_.store(unix_ms, std::memory_order_relaxed); }
  [[nodiscard]] int64_t expiry_limit_ms() const {
    return expiry_limit_ms_.load(std::memory_order_relaxed);
  }

  [[nodiscard]] Reclaimer& reclaimer() { return *reclaimer_; }
  [[nodiscard]] BlessedKeys& blessed() const { return *blessed_; }
  // The key's slot is locked.
  [[nodiscard]] bool is_blessed(int physical_db, std::string_view name) const;

 private:
  template <class SlotAt>
  Locking lock_in_order(size_t count, const SlotAt& slot_at, bool gives_up, int gives_way = 0);
  void note_element_deadline(Slot& slot, uint64_t* word);
  void count_cold(const Slot& slot, int delta);
  // The cold entry at `word` is removed, or gets a new value.
  void end_cold(const Slot& slot, uint64_t* word);
  [[nodiscard]] SlotIndex index_of(const Slot& slot) const {
    return static_cast<SlotIndex>(&slot - slots_.begin());
  }

  HashRule hash_rule_;
  SlotArray<Slot> slots_;
  SlotSweep sweep_{{slots_.begin(), slots_.end()}};
  int64_t flushed_keys_ = 0;  // They are no longer counted, and have yet to be swept.
  std::unique_ptr<SlotDeadlines> deadlines_;
  std::unique_ptr<SlotDatabases> databases_ = std::make_unique<SlotDatabases>();
  std::unique_ptr<std::atomic<uint32_t>[]> cold_counts_;
  // By a client's number: the bits in which the physical one differs.
  using Swaps = std::array<std::atomic<int>, kFirstDatabaseCount>;
  DatabaseGroups<Swaps> swaps_;
  std::atomic<int64_t> keeps_expired_until_ms_{0};
  std::atomic<int64_t> expiry_limit_ms_{INT64_MAX};
  std::unique_ptr<BusySlots> busy_slots_ = std::make_unique<BusySlots>();
  std::unique_ptr<Reclaimer> reclaimer_;
  std::unique_ptr<BlessedKeys> blessed_;
  Pager* pager_ = nullptr;
  PagedValues* paged_ = nullptr;
  ColdKeys* cold_ = nullptr;
  std::atomic<bool> has_chilled_{false};
  std::atomic<bool> hides_{false};
  std::atomic<int> out_of_order_{0};
  // Beside cold_: every command that changes a key looks at all three.
  std::atomic<KeyTracker*> tracker_{nullptr};
  KeyObservers observers_;
  std::array<std::atomic<uint64_t>, kSlotCount / 64> hidden_{};
  std::atomic<bool> has_foreign_{false};
  mutable std::mutex foreign_mutex_;
  Tokens foreign_;  // Guarded by foreign_mutex_.
};

// The process has one seed for positions of collections' elements, drawn at start, so that nobody
// can choose elements that collide.
[[nodiscard]] uint64_t element_seed();
[[nodiscard]] uint32_t element_position(std::string_view element);

}  // namespace dyno
