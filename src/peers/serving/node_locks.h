// SPDX-License-Identifier: Apache-2.0
//
// What the threads of a node share of transactions over several owners: the lock table, which the
// executor sees through this, and the counts. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <vector>

#include "engine/execution/key_locks.h"
#include "ring/transactions/lock_table.h"
#include "ring/transactions/transaction_host.h"
#include "src/peers/serving/atomic_write_times.h"

namespace dyno {

class LaneHost;
class Log;

class NodeLocks final : public KeyLocks {
 public:
  // `process` tells this process' transactions from all others.
  NodeLocks(const Log& log, uint64_t process);

  // The thread is woken when locks change, as when the disk has progressed. Call before it starts.
  void add_thread(LaneHost& thread) { threads_.push_back(&thread); }

  [[nodiscard]] LockTable& table() { return table_; }
  [[nodiscard]] const LockTable& table() const { return table_; }
  [[nodiscard]] const AtomicWriteTimes& atomic_writes() const { return atomic_writes_; }
  [[nodiscard]] TransactionCounts& counts() { return counts_; }
  [[nodiscard]] TransactionId next_id() { return {process_, ++last_number_}; }

  // A script with this key has needed several owners. Now and then, the log suggests a key group.
  void note_script_across(std::string_view key);

  // KeyLocks.
  [[nodiscard]] bool has_any() const override { return table_.is_active(); }
  [[nodiscard]] uint64_t epoch() const override { return table_.epoch(); }
  [[nodiscard]] bool holds_up(std::span<const Token> tokens, bool writes) override {
    return table_.holds_up(tokens, writes);
  }
  [[nodiscard]] bool holds_up_slot(SlotIndex slot, bool waits) override {
    return table_.holds_up_reader(tokens_of(slot), waits);
  }
  [[nodiscard]] bool is_locked(Token token) const override { return table_.is_locked(token); }
  AtomicWrite note_atomic_write(std::span<const SlotIndex> slots) override {
    return atomic_writes_.note(clock_us(), slots);
  }

 private:
  [[nodiscard]] static int64_t clock_us();

  const Log& log_;
  const uint64_t process_;
  std::vector<LaneHost*> threads_;
  AtomicWriteTimes atomic_writes_;
  LockTable table_;
  TransactionCounts counts_;
  std::atomic<uint64_t> last_number_{0};

  mutable std::mutex mutex_;
  int64_t scripts_since_us_ = 0;  // Guarded by mutex_, as is what follows.
  int64_t scripts_ = 0;
  int64_t next_hint_us_ = 0;
};

}  // namespace dyno
