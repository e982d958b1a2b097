// SPDX-License-Identifier: Apache-2.0
//
// Turns the queue of a WriteLog into batches for the store (engine/disk/store/rocks_store.h). After
// a failure of the disk, it writes whole slots from memory instead. It adds the records that must
// go with the data: the flushes, the clock, the disk format (format_identity.h), and the timestamp
// up to which the data is complete (known_records.h).
//
// For the thread that writes the disk. Functions that return a string return the reason for a
// failure, empty on success.
#pragma once

#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "src/storage/log/dirty_slots.h"
#include "src/storage/log/format_identity.h"
#include "src/storage/log/frame_queue.h"
#include "src/storage/log/known_records.h"

namespace dyno {

class RecordWriter {
 public:
  struct Failure {
    std::string why;   // Empty: there was none.
    size_t batch = 0;  // The first that is not written.
  };

  RecordWriter(Replica& replica, RocksStore& store, const KnownRecords& known,
               FormatIdentity& identity)
      : replica_(replica), store_(store), known_(known), identity_(identity) {}

  // Each write() begins with the own entries of these logs. Any thread, once; they must outlive
  // this.
  void put_ahead(SharedLogs& logs) { ahead_.store(&logs); }

  // The last batch has `known`.
  [[nodiscard]] Failure write(const FrameQueue& queue, const KnownData& known, bool sync);
  // Writes the slots from memory to `to`, which may be the store's successor, and syncs it.
  [[nodiscard]] std::string write_slots(RocksStore& to, const DirtySlots& slots, Stamp horizon);
  // Adds all flushes, the clock and the identity.
  void add_node_state(RocksStore::Batch* batch);
  // Adds what is known of the data that the store has.
  void add_horizon(Stamp horizon, RocksStore::Batch* batch) const;

  // Those that a failing disk may lose although it took them.
  [[nodiscard]] DirtySlots unsynced() const;
  void note_synced() { unsynced_ = syncing_ = {}; }
  // The same for a sync beside which writes go on.
  void begin_sync() { syncing_.add(std::exchange(unsynced_, {})); }
  void end_sync() { syncing_ = {}; }
  // Whether a database has been flushed since the last call. Any thread.
  [[nodiscard]] bool take_flushed() { return has_flushed_.exchange(false); }

 private:
  // Turns a batch of the queue into changes of records.
  [[nodiscard]] std::string add(const FrameQueue::Batch& queued, RocksStore::Batch* batch);
  void add_items(std::string_view items, const LargeFrames& owner, RocksStore::Batch* batch);
  void add_frames(const RocksStore::Batch::Frames& frames, RocksStore::Batch* batch);
  void add_flushes(const FlushMap& more, RocksStore::Batch* batch);
  void add_clock(RocksStore::Batch* batch);

  Replica& replica_;
  RocksStore& store_;
  const KnownRecords& known_;
  FormatIdentity& identity_;
  std::atomic<SharedLogs*> ahead_{nullptr};
  DirtySlots unsynced_;
  DirtySlots syncing_;
  std::atomic<bool> has_flushed_{false};
};

}  // namespace dyno
