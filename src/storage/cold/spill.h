// SPDX-License-Identifier: Apache-2.0
//
// More data than memory: when memory fills up, the values of the least recently used keys are kept
// on disk only, and come back when a command needs them. value_store.h decides where they are on
// disk.
//
//   moving   One thread has a batch of values written, while their keys remain in use, and then
//            frees those that have not changed. It finds them by a search among random keys
//            (evictor.h), or among those that came back longest ago, which costs less.
//   reading  A command that needs such values does not run (cold_gate.h); its client is parked.
//            Reader threads read the values, several keys at once and each key once, and parked
//            clients try again. read_queue.h has the order. A large value is read alone, and one of
//            several readers is always left to the small ones.
//   room     Moving begins below memory.maxmemory. Above it, commands that need memory wait until
//            values have moved; if no value may go, they are refused as in Redis.
//
// A large collection leaves and comes back in pages (pager.h), by the same threads. Paged values
// give up their share of the memory that has to be freed, and more if no other value may go.
//
// A node that keeps its data over a restart may be configured to evict keys
// (memory.maxmemory_policy). It then makes room by eviction, and values only come back.
//
// No network thread waits for the disk, except in read_now(). While the disk takes no values,
// commands that write are refused with the reason; if a value cannot be read, only its command
// fails.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "engine/commands/cold_gate.h"
#include "engine/execution/session.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/maintenance/evictor.h"
#include "engine/paging/pager.h"
#include "src/storage/cold/page_store.h"
#include "src/storage/cold/pending_reads.h"
#include "src/storage/cold/read_failures.h"
#include "src/storage/cold/read_queue.h"
#include "src/storage/cold/sparing.h"
#include "src/storage/cold/value_store.h"
#include "src/storage/host/storage_context.h"

namespace dyno {

class Client;
class WarmUp;
class WriteLog;

class Spill final : public ColdKeys {
 public:
  // Both are null unless the node is durable.
  struct Durable {
    WriteLog* log = nullptr;
    const WarmUp* warm_up = nullptr;
  };

  // `replica` is null if the node is neither durable nor in a ring.
  Spill(const StorageContext& context, ValueStore& values, Durable durable, Replica* replica);
  ~Spill() override;

  void start();
  // Call after the network threads have ended. Afterwards cold keys have no values.
  void stop();

  // --- Network threads, for each request ---

  // True when the request has to wait for room. The threads' disk_moved() is called when it can be
  // tried again.
  [[nodiscard]] bool holds_back(const Client& client, Args args) const;
  // Whether the value is being read: disk_moved() will be called.
  [[nodiscard]] bool is_reading(const AwaitedValue& value) const;
  // The value that the calling thread has last asked for.
  [[nodiscard]] static const AwaitedValue& wanted_by_thread();
  // Memory is above its limit, and values are moving: disk_moved() will be called.
  [[nodiscard]] bool is_over() const { return over_since_us_.load() != 0; }
  // How long writes have now waited for room, or the longest read of small values or of a page has
  // taken, or one that is being repeated.
  [[nodiscard]] int64_t waited_us() const;
  // Replication may be waiting to repeat a read, which needs a disk_moved() from time to time.
  [[nodiscard]] bool repeats_reads() const;
  // True when memory is within its limit, or will be soon. Starts to move values when necessary.
  [[nodiscard]] bool make_room(bool may_evict);
  // A key was read from disk after a restart. If the policy makes room by evicting keys, does so
  // when memory is full, and returns true. Otherwise values have to leave.
  [[nodiscard]] bool evict_while_reading();
  // The value of that key leaves memory again if that is nearly full.
  // REQUIRES: nothing about the key has changed since, or changes before this returns; no slot is
  // locked.
  void let_go(SlotIndex slot, int db, std::string_view name);
  // For a value that cannot leave at once: waits a while if memory is full.
  void await_room();

  struct Figures {
    uint64_t moved = 0;    // Values that went to disk.
    uint64_t kept = 0;     // Values that were written but had changed meanwhile.
    uint64_t read = 0;     // Values that came back, and batches of pages.
    uint64_t read_us = 0;  // Of all reads together; read_us_max: of the longest.
    uint64_t read_us_max = 0;
    uint64_t read_under_lock = 0;  // Values that read_now() has read.
    uint64_t wanted = 0;           // Values that commands wait for now.
    uint64_t read_failures = 0;    // Values that could not be read.
    bool is_stuck = false;         // Above maxmemory, and no value may go.
    Pager::Figures pager;
    PageStore::Figures pages;
  };
  [[nodiscard]] Figures figures() const;

  // --- ColdKeys ---
  bool want(SlotIndex slot, int db, std::string_view name, uint64_t* turn) override;
  [[nodiscard]] std::string take_failure(SlotIndex slot, int db, std::string_view name) override;
  [[nodiscard]] Verdict judge_failure(SlotIndex slot, int db, std::string_view name,
                                      int64_t patience_ms) override;
  [[nodiscard]] std::string read_now(SlotIndex slot, int db, std::string_view name) override;
  void forget(SlotIndex slot, int db, std::string_view name) override;
  void forget_all() override;
  [[nodiscard]] bool has_room() override;
  [[nodiscard]] bool is_far_over() const override;

 private:
  // Values start to move above the high share of maxmemory, and stop at the low one.
  static constexpr double kHighShare = 0.95;
  static constexpr double kLowShare = 0.92;
  // The maximum number of values remembered as having just come back.
  static constexpr size_t kArrivedMax = 4096;

  using Batch = std::vector<ValueStore::Leaving>;
  using Names = std::unordered_set<ColdName, ColdNameHash>;

  // The memory above which values move; 0: no limit.
  [[nodiscard]] int64_t limit() const;
  [[nodiscard]] int64_t share_of_limit(double share) const;
  // Whether memory is above that share of its limit, if it has one.
  [[nodiscard]] bool is_beyond(double share) const;
  [[nodiscard]] bool is_stuck() const;
  // For any thread that holds no slot's lock.
  void call_mover();

  // The mover.
  void move();
  [[nodiscard]] bool is_stopping() const;
  [[nodiscard]] bool wait_to_move(std::unique_lock<std::mutex>& lock);
  // If it `moves`, moves one batch; false when no value may go. Also erases what is to be erased.
  [[nodiscard]] bool move_batch(bool moves);
  // Keys alone fill memory, as a search has just shown, and little has been added since.
  [[nodiscard]] bool is_search_futile(int64_t now_us) const;
  // The last search found next to nothing, and nobody waits for room.
  [[nodiscard]] bool may_rest() const;
  // Waits while that holds, many times as long as the search took.
  void rest();
  // Only stop() ends it early.
  void pause(std::chrono::milliseconds time);
  // Although no value may go, memory is above its limit only for the moment.
  [[nodiscard]] bool will_have_room() const;
  void tell_ring();
  void note_moving();
  // Lets commands that wait for room continue.
  void let_in();
  // The memory that is to be freed.
  [[nodiscard]] int64_t excess() const;
  [[nodiscard]] Batch gather();
  // If the key's value is a large collection, makes it paged. REQUIRES: the slot is locked.
  [[nodiscard]] bool begin_paging(Key& key);
  // Frees the share of pages after other values have freed so much; false if that frees nothing.
  [[nodiscard]] bool page_out(int64_t others_freed);
  // A key whose value may go; nothing if there is none.
  [[nodiscard]] std::optional<Evictor::Candidate> next_candidate(int64_t now_ms);
  // Updates which values have just come back.
  void note_arrivals();
  // Returns about how much memory that frees.
  int64_t chill(const Batch& batch);

  // Policies that evict: spill_eviction.cc.
  void evict_down();
  [[nodiscard]] bool spares_keys() const { return sparing_.is_on() && !is_stuck(); }
  // The node reads its data back, or takes writes from others without running any.
  [[nodiscard]] bool is_catching_up() const;
  void note_catching_up();
  void look_at_sparing();

  // From now on the value is on disk only. REQUIRES: the slot is locked.
  void chill(Key& key, size_t memory_bytes);
  // Large values that have moved still count as memory until they are freed, which takes a while.
  void free_what_went();

  // The readers.
  using Returning = std::vector<ValueStore::Returning>;
  void read();
  // False when there is no work for another reader. REQUIRES for this and the next two: mutex_ is
  // locked.
  [[nodiscard]] bool has_work() const;
  // Whether the next work is one value that is large or paged, and not several small ones.
  [[nodiscard]] bool takes_large();
  void take_work(bool is_large, Returning* values);
  void read_records(std::span<ValueStore::Returning> values, bool is_large);
  void bring_back(Returning& values, bool is_large, int64_t* patience_ms);
  void bring_back_pages(const ColdName& name);
  // Memory is too full for reads, and values are moving.
  [[nodiscard]] bool awaits_room() const;
  // Waits until memory is within its limit, or the patience is used up.
  void wait_for_room(int64_t* patience_ms);
  void bring_back(ValueStore::Returning& value, int64_t began_us);
  // A value that is being fetched.
  struct Want {
    uint64_t request = 0;
    bool is_current = true;  // It still is the key's value.
    bool is_large = false;   // It may take long to read.
    bool is_paged = false;
  };
  // The value has been read.
  [[nodiscard]] Want end_want(const ColdName& name);
  void count_failure(const ColdName& name, const std::string& failure);
  // The same, and keeps it for whoever has asked for the value.
  void note_failure(const ColdName& name, std::string failure, int64_t began_us);
  // REQUIRES for both: mutex_ is locked.
  void note_arrival(const ColdName& name);
  void note_reads(size_t count, int64_t took_us);
  // Returns why the value cannot be restored; empty: it is restored.
  [[nodiscard]] std::string restore(Key& key, ValueStore::Returning& value);

  // Null if writes leave no replicated state.
  [[nodiscard]] Replica* recording_replica() const;

  const StorageContext& context_;
  const Durable durable_;
  Replica* const replica_;
  ValueStore& values_;
  PageStore pages_;
  Pager pager_;
  Evictor coldest_;
  ColdGate gate_;
  std::thread mover_;
  std::vector<std::thread> readers_;
  PendingReads small_reads_;
  // Since when memory is above its limit, and values are moving; 0: it is not.
  std::atomic<int64_t> over_since_us_{0};
  // What the mover last found: memory is full, and why no value may go.
  enum class Stuck : uint8_t { kNo, kByKeys, kByDisk };
  std::atomic<Stuck> stuck_{Stuck::kNo};
  // The policy evicts, but has found no key, so that values move until there is room again.
  std::atomic<bool> lacks_victims_{false};
  Sparing sparing_;
  std::atomic<bool> finds_nothing_{false};      // The mover has had nothing to move for a while.
  std::atomic<int64_t> many_pages_read_us_{0};  // When a command last waited for many.
  std::atomic<int64_t> merge_waited_us_{0};     // When has_room() last said no.
  std::atomic<bool> is_due_{false};             // The mover has been called.

  size_t large_reads_max_ = 1;  // Set before the readers begin.

  // Used by the mover only, as is what follows.
  // When values came back, oldest first. They stay for a while, since otherwise the clients that
  // wait for them would find them gone again.
  using Arrivals = std::deque<std::pair<int64_t, ColdName>>;
  Arrivals staying_;
  Names staying_names_;
  // The places of keys whose values came back before those, oldest first.
  struct Place {
    SlotIndex slot;
    uint32_t position;
  };
  std::deque<Place> returned_;
  int64_t tried_us_ = 0;     // From then on, a disk that has failed counts as working.
  bool lacks_room_ = false;  // As the ring was last told.
  int64_t freed_ = 0;        // In this round, which lasts until nothing more may or must go.
  int64_t vain_us_ = 0;      // What the last search took, if it found next to nothing; else 0.
  int64_t bar_ = 0;          // Roughly the score that the last search found.
  int looks_ = 0;            // How many places in returned_ to try until the next search.
  // While commands are refused: at this time, or with so much data.
  struct {
    int64_t at_us = 0;
    int64_t at_bytes = 0;
  } next_search_;

  mutable std::mutex mutex_;
  std::condition_variable wake_mover_;
  std::condition_variable wake_readers_;
  bool stopping_ = false;  // Guarded by mutex_, as is what follows.
  std::unordered_map<ColdName, Want, ColdNameHash> wanted_;
  ReadQueue queue_;  // Those of them that no reader has taken yet.
  ReadQueue large_queue_;
  Names large_;              // Cold keys whose values take long to read, without wanted ones.
  size_t idle_readers_ = 0;  // They wait for work, or for room.
  size_t large_reads_ = 0;   // Readers that are busy with a large value.
  size_t paged_reads_ = 0;   // Those of them whose value is paged.
  uint64_t requests_ = 0;
  bool is_turn_of_large_ = false;  // Applies when both queues have values.
  ReadFailures read_failures_;
  Arrivals arrived_;  // Those that the mover has not added to staying_ yet.
  Figures figures_;
};

}  // namespace dyno
