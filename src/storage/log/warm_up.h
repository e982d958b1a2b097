// SPDX-License-Identifier: Apache-2.0
//
// Reads the data back from disk after a restart, slot by slot, while the node serves: slots that
// commands ask for come first, then the hottest (slot_heat.h). A command waits until its slot is
// read, with its client parked; no network thread reads the disk. Commands over the whole data set,
// and scripts, wait for the end. That is for a single node: one of a ring serves only afterwards.
//
// A slot is the right unit: its records are adjacent on disk, and with ten million keys it is read
// in about a millisecond. One that a hash tag has made large takes turns with those that are asked
// for meanwhile.
#pragma once

#include <atomic>
#include <bitset>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"
#include "src/stats/log.h"

namespace dyno {

class WarmUp {
 public:
  WarmUp(Replica& replica, RocksStore& store, const Log& log);
  ~WarmUp();

  // Called by the reading thread for each key that it has read, before any command can see the key.
  // Set before start().
  using OnRead = std::function<void(SlotIndex slot, int db, std::string_view name)>;
  void set_on_read(OnRead on_read) { on_read_ = std::move(on_read); }
  // Starts. `order` has all slots. The reading thread calls `on_progress` when it has read the
  // last slot of a want(), and at the end.
  void start(std::vector<SlotIndex> order, std::function<void()> on_progress);
  // Stops, finished or not.
  void stop();

  [[nodiscard]] bool is_done() const { return done_.load(std::memory_order_acquire); }
  [[nodiscard]] bool has(SlotIndex slot) const {
    return slots_[slot].load(std::memory_order_acquire);
  }
  // Any thread: reads these slots next. False if it has all; otherwise `on_progress` will follow.
  [[nodiscard]] bool want(std::span<const SlotIndex> slots);
  [[nodiscard]] uint64_t slots_done() const { return slots_done_.load(); }
  [[nodiscard]] uint64_t keys_read() const { return keys_read_.load(); }
  // Keys that had been flushed or deleted, and were still in the files.
  [[nodiscard]] uint64_t keys_gone() const { return keys_gone_.load(); }
  // Why reading stopped early: the disk failed, or its data is damaged.
  [[nodiscard]] std::string failure() const;

 private:
  void run();
  // The next slot that has not been read; -1: none.
  [[nodiscard]] int next();
  // Returns whether some command may go on.
  [[nodiscard]] bool note_read(SlotIndex slot);
  void set_last_use(SlotIndex slot, int db, std::string_view name, int64_t used_ms);
  // The first slot that is asked for and not being read; -1: none.
  [[nodiscard]] int next_wanted() const;
  // Reads the slot, and lets commands use it.
  [[nodiscard]] std::string read(SlotIndex slot);
  // Each key of the slot once, although reads may fail and be tried again.
  [[nodiscard]] std::string visit_once(SlotIndex slot, const RocksStore::Visit& visit);
  // Interrupts a large slot for a turn of others.
  [[nodiscard]] std::string read_wanted();

  Replica& replica_;
  RocksStore& store_;
  const Log& log_;
  OnRead on_read_;
  std::function<void()> on_progress_;
  std::thread thread_;
  std::unique_ptr<std::atomic<bool>[]> slots_;
  std::atomic<bool> done_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<uint64_t> slots_done_{0};
  std::atomic<uint64_t> keys_read_{0};
  std::atomic<uint64_t> keys_gone_{0};
  std::vector<SlotIndex> order_;  // Used by the reading thread only, as is what follows.
  std::vector<SlotIndex> begun_;  // The slot that is being read, after those that it interrupts.
  size_t next_ = 0;
  uint64_t work_ = 0;  // Keys read so far; large ones count as several.
  int64_t began_ms_ = 0;

  mutable std::mutex mutex_;
  std::deque<SlotIndex> wanted_;  // Guarded by mutex_, as is what follows.
  std::vector<uint32_t> turns_;   // By slot: its place among all that were wanted, from 1 on.
  uint32_t last_turn_ = 0;
  std::bitset<kSlotCount> awaited_;  // Each is the last that some command needs.
  std::string failure_;
};

}  // namespace dyno
