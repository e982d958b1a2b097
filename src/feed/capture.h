// SPDX-License-Identifier: Apache-2.0
//
// Collects the values and changes of this node's keys for one feed (feed.h), while clients go on
// writing.
//
// The feed's reader must get a key's value before any command that changes it. So what a write adds
// to the feed depends on how far the scan has got:
//
//   the key's slot is not scanned yet   Nothing. The scan will find the result.
//   the key is *pending*                Its whole value. The key is then no longer pending.
//   otherwise                           Commands that repeat the change, or the value if none can.
//
// A key is pending if its slot counts as scanned, but the reader lacks its present value. The scan
// leaves such keys when a slot is large, or when values are on disk. A key also becomes pending
// when it changes without a command, as by a merge, or when its value was sent in a transaction
// that is then aborted. scan() and refresh() send the pending keys that nobody writes.
//
// Thread-safe. What is known of a slot is guarded by the slot's lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/execution/executor.h"
#include "engine/replica/replica.h"
#include "ring/consensus/proposals/write_intent.h"
#include "ring/core/range_set.h"
#include "src/feed/change.h"
#include "src/feed/key_commands.h"
#include "src/feed/slot_digests.h"

namespace dyno {

// A key that a command has changed.
struct WrittenKey {
  int db = 0;  // Physical.
  std::string name;
  Token token = 0;
  KeyCommands commands;
};

// All that one command, script or transaction has changed at this node.
struct WrittenBatch {
  std::span<const int> flushes;  // They come first. As clients number databases; -1: all.
  std::span<WrittenKey> keys;
  std::optional<TransactionId> part_of = {};
  std::vector<SharedIntent> intents = {};
};

// In the failure of a capture that another would meet too.
inline constexpr char kUnreadableKey[] = " cannot be read: ";

// How much may wait in memory for a feed: it counts towards maxmemory.
[[nodiscard]] int64_t buffer_limit(int64_t bytes, int64_t maxmemory_bytes);

class Capture {
 public:
  using Name = std::pair<int, std::string>;  // The database is physical.
  struct Output {
    // A batch that is void if one of the intents is aborted.
    struct Undecided {
      size_t offset = 0;
      std::vector<SharedIntent> intents;
      std::vector<Name> pending_keys;  // It has their values, so an abort makes them pending.
    };

    std::string batches;
    std::vector<Undecided> undecided;
    bool is_scanned = false;  // With these batches, all keys are told.
  };

  // For a feed that wants notes. It keeps the slots that still have the digests that it holds.
  struct Digests {
    Replica& replica;
    SlotDigests held;
  };

  // `intents` is null on a single node.
  Capture(Executor& executor, RangeSet ranges, const WriteIntents* intents,
          std::optional<Digests> digests);

  // For writers, which hold the slots.
  void add(const WrittenBatch& batch);
  // The key has changed without an effect, as by a merge.
  void note_stale(int db, std::string_view name, Token token);
  void add_break(std::string_view why);

  // For one thread, which holds no slot.
  // Before the first scan(), so that few slots have changed since.
  void keep_held();
  // Tells some keys that were not told yet. False if there are none, or all are locked.
  bool scan();
  // Tells the stale keys, and some that may have diverged, except for those that are locked.
  void refresh();
  [[nodiscard]] Output take();
  // Marks the batches of aborted transactions. REQUIRES: all are decided.
  void settle(Output* output);

  [[nodiscard]] size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // Not empty: changes were lost.
  [[nodiscard]] std::string failure() const;
  void fail(const std::string& why);

 private:
  enum class Reason : uint8_t { kUnscanned, kStale };
  struct SlotState {
    bool is_scanned = false;
    bool is_covered = false;  // All of its tokens.
    std::unique_ptr<std::map<Name, Reason>> pending;
    uint32_t diverged = 0;  // So many of diverged_.
  };

  [[nodiscard]] bool covers(Token token) const;
  // False if a command has the slot for long, or its keys have writes that may be undone.
  [[nodiscard]] SlotLock::Guard lock_settled(SlotIndex slot);
  // False: the slot has more.
  [[nodiscard]] bool scan_slot(SlotIndex slot);
  void add_pending(SlotIndex slot, Name name, Reason reason);
  // Whether the key was pending.
  bool erase_pending(SlotIndex slot, const Name& name);
  void add_value(int db, std::string_view name, std::string* changes);
  // For commands that depend on chance, values are sent instead while a budget lasts. Then the
  // commands are sent, and the key may have *diverged* until there is budget for its value.
  [[nodiscard]] bool has_budget() const;
  void add_from_budget(SlotIndex slot, const Name& name, std::string* changes);
  void note_diverged(SlotIndex slot, Name name);
  void correct_diverged();
  [[nodiscard]] std::string bring_to_memory(int db, std::string_view name);
  void push(FeedBatch batch, Output::Undecided undecided);
  // Of a slot that is locked.
  void push(SlotIndex slot, std::string_view changes);
  // Unknown unless all of the slot is told.
  [[nodiscard]] uint64_t digest_of(SlotIndex slot) const;
  void add_note(SlotIndex slot, std::string* notes) const;

  Executor& executor_;
  Keyspace& keyspace_;
  const RangeSet ranges_;
  const WriteIntents* const intents_;
  const std::optional<Digests> digests_;
  std::vector<SlotState> slots_ = std::vector<SlotState>(kSlotCount);
  std::vector<SlotIndex> to_scan_;  // For the one thread, as is the next.
  size_t scan_at_ = 0;
  std::atomic<size_t> bytes_{0};
  std::atomic<bool> has_failed_{false};
  std::atomic<bool> has_diverged_{false};   // Those keys get the budget first.
  std::atomic<int64_t> spent_until_us_{0};  // The budget up to that time is used.

  mutable std::mutex mutex_;  // Guards what follows. After the locks of slots.
  Output output_;
  std::set<SlotIndex> stale_slots_;
  std::set<Name> diverged_;
  Name last_corrected_;  // They take turns.
  std::string failure_;
};

}  // namespace dyno
