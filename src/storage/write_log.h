// SPDX-License-Identifier: Apache-2.0
//
// The queue of writes to disk. Any thread appends the frames that it wrote; one thread writes all
// that has gathered, and publishes how far the disk has got.
//
//   queue      frames (delta.h), and between them changes (record.h) for what the node forgets
//   position   bytes of frames appended so far; a reply waits for its write's position
//   safe       position up to which storage.fsync's promise holds: at `always` synced to disk, at
//              `no` handed to the system. At `everysec` replies do not wait, but writers do when
//              the disk is late: when the oldest unwritten frame has waited for a second.
//              With storage.await_write, replies wait at `everysec` as they do at `no`.
//
// When the disk fails, commands that write are refused with the reason, and reads continue. What it
// has missed is kept, and written in order when it recovers, which is tried twice a second: so a
// recovery that is interrupted leaves whole commands, too. The ring and expiry go on changing the
// data. Of what is too much to keep, and of what the disk may have lost, only the slots are
// remembered, and then written again from memory. A failed sync is never simply repeated: RocksDB
// begins a new log.
#pragma once

#include <atomic>
#include <bitset>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "engine/disk/rocks_store.h"
#include "engine/replica/replica.h"
#include "protocol/peer_message.h"
#include "ring/consensus/shared_logs.h"
#include "ring/core/range_set.h"
#include "src/config/config.h"
#include "src/stats/log.h"
#include "src/storage/writing/frame_queue.h"

namespace dyno {

class WriteLog final : public FrameLog {
 public:
  // The content of a record (record_names.h) that is a stamp; 0: there is none.
  [[nodiscard]] static Stamp stamp_of(std::string_view bytes);

  // What is known of all of the data: see ring/repair/completeness.h.
  struct Known {
    Stamp complete = 0;
    Stamp horizon = 0;
    Lineage lineage = {};
  };
  // These two leave the lineage out.
  [[nodiscard]] static std::string bytes_of_known(const Known& known);
  // False if the bytes are malformed.
  [[nodiscard]] static bool read_known(std::string_view bytes, Known* known);
  // Without `dropped`.
  static void add_lineage(const Lineage& lineage, RocksStore::Batch* batch);

  struct Figures {
    uint64_t queue_bytes = 0;
    uint64_t appended_bytes = 0;
    uint64_t batches = 0;
    uint64_t syncs = 0;
    uint64_t failures = 0;
    uint64_t dirty_slots = 0;
    int64_t failing_since_ms = 0;  // Unix time; 0: the disk works.
    std::string reason;
  };

  WriteLog(Replica& replica, RocksStore& store, const Config::Storage& config,
           size_t queue_bytes_max, const Log& log);
  ~WriteLog() override;

  // The directory gets each no later than such data is written. Before start().
  struct Identities {
    std::string with_streams;
    std::string with_further_databases;
    // Given Replica::types_had(), if that has an added type, and whether there are such databases.
    std::function<std::string(uint32_t, bool)> with_types;
  };
  void set_identities(Identities identities) { identities_ = std::move(identities); }

  // The directory has got an identity that releases without streams refuse anyway. Any thread.
  void leave_identity() { leaves_identity_.store(true); }

  // The writing thread calls `on_progress` whenever safe() has grown or the queue has room again,
  // and `on_state` with the reason when the disk fails, or with nothing when it works again.
  // `is_read` says whether memory has all that the disk has of a slot, after a restart.
  void start(std::function<void()> on_progress, std::function<void(std::string)> on_state,
             std::function<bool(SlotIndex)> is_read);
  // Writes and syncs everything appended, and ends the thread.
  void stop();

  // Any thread. Frames that are appended together become durable together.
  void append(std::span<const std::string_view> frames) override;
  void replace_slot(SlotIndex slot, std::string_view frames) override;
  void replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) override;
  void forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) override;
  void keep_flushes(std::span<const TokenRange> ranges) override;
  // A record that is not of a key; without bytes it is erased.
  void put(std::string_view name, std::string_view bytes) {
    append_change(RecordKey::other(name), bytes, /*replaces=*/true);
  }
  // The writing thread asks it for such records after it has taken some frames, and writes them
  // first. Once; it must outlive the thread.
  void put_ahead(SharedLogs& logs) { ahead_.store(&logs); }
  // `known` is written with the next frames, or by itself after some seconds without any.
  [[nodiscard]] Stamp keep_known(Stamp known, Stamp horizon) override;
  // It is written with the next frames, or at the next look().
  void keep_lineage(const Lineage& lineage) override;
  // The next drain() waits for both, too.
  void append_known();
  // Writes and syncs both at once.
  void hurry_known();
  // Sets what the directory has of both. Call before start().
  void begin(const Known& known);

  void set_queue_bytes_max(size_t bytes);

  // Whether replies to writes wait until safe() has reached their position.
  [[nodiscard]] bool replies_wait() const;
  // The position after the calling thread's last append().
  [[nodiscard]] static uint64_t position_of_thread();
  [[nodiscard]] uint64_t appended() const;
  [[nodiscard]] uint64_t safe() const { return safe_.load(std::memory_order_acquire); }
  // Position up to which a restart finds everything that storage.fsync promises, even after the
  // disk has failed. At `everysec` it is behind safe() by a second or more.
  [[nodiscard]] uint64_t kept() const { return kept_.load(std::memory_order_acquire); }
  // False: the disk is too far behind, and writers should wait for on_progress.
  [[nodiscard]] bool has_room() override { return !is_full(); }
  [[nodiscard]] bool is_full() const {
    return queued_.load(std::memory_order_relaxed) >= queue_bytes_max_ || is_late();
  }
  // Called regularly by the network threads: checks whether the disk is late.
  void look_at_time();
  // How long the oldest frame has waited to be written; 0: there is none.
  [[nodiscard]] int64_t waited_us() const;
  [[nodiscard]] bool is_failing() const { return failing_.load(std::memory_order_relaxed); }
  [[nodiscard]] uint64_t failures() const { return failures_.load(); }
  // Like is_failing(), but also while the log tries to recover.
  [[nodiscard]] bool has_failed() const { return failing_since_ms_.load() != 0; }
  // Waits until everything appended before, up to `position`, is with the system, but at most
  // `timeout_ms`, or until the disk begins to fail. Meanwhile the thread writes without gathering.
  [[nodiscard]] bool drain(int64_t timeout_ms, uint64_t position = UINT64_MAX);
  // Makes the thread check that the directory still exists, and that the store takes writes.
  void look();
  // For others who write to the store: after a failure it takes nothing until the log recovers.
  void report_failure(const std::string& reason);
  struct Rewrite {
    std::string reason;  // For clients.
    // For a value that is only on disk, and cannot be read: why not to go on without it.
    std::function<std::string(const RecordKey& key, const std::string& why)> give_up;
    bool is_only_copy = false;  // No replica would complete a command that a crash tears.
  };
  // Replaces the store with one that is written from memory, and returns why that has failed. The
  // disk counts as failing meanwhile. REQUIRES: all slots are read; one at a time, before stop().
  [[nodiscard]] std::string rewrite(const Rewrite& order);
  // Whether a database has been flushed since the last call.
  [[nodiscard]] bool take_flushed() { return flushed_.exchange(false); }
  [[nodiscard]] Figures figures() const;

 private:
  [[nodiscard]] bool is_late() const {
    const int64_t late_us = late_us_.load(std::memory_order_relaxed);
    return late_us != 0 && late_us == oldest_us_.load(std::memory_order_relaxed);
  }
  // Everything taken from the queue is written, and synced if that was due.
  void note_written();

  void run();
  void finish();
  // Waits until there may be something to do; false when everything is done and stop() was called.
  [[nodiscard]] bool wait(std::unique_lock<std::mutex>& lock);
  // With `always`: clients whose replies the last sync released tend to write again together. Waits
  // for them for a fraction of a sync's time; otherwise half of them would always be one sync
  // behind.
  void await_group(std::unique_lock<std::mutex>& lock);

  // Slots whose keys the disk may not have as they are in memory.
  struct Slots {
    std::bitset<kSlotCount> changed;
    std::bitset<kSlotCount> erased;  // Those of them where it may have too much.

    void add(SlotIndex slot, bool erases) {
      changed.set(slot);
      if (erases) erased.set(slot);
    }
    void add(const Slots& other) {
      changed |= other.changed;
      erased |= other.erased;
    }
  };

  void enqueue(std::span<const std::string_view> frames, std::optional<SlotIndex> replaced);
  void append_change(const RecordKey& key, std::string_view bytes, bool replaces);
  void write(uint64_t upto, const Known& known);
  // The last batch has `known`. False after it has called fail().
  [[nodiscard]] bool write_batches(const FrameQueue& queue, const Known& known, bool sync);
  // For a batch of keep_flushes(): takes its order off the frames, and returns the ranges.
  [[nodiscard]] static RangeSet take_held_ranges(std::string_view* frames);
  void note_kept();
  void sync_if_due();
  // Turns a part of the queue into changes of records.
  void add(std::string_view queue, RocksStore::Batch* batch);
  void add_flushes(const FlushMap& more, RocksStore::Batch* batch);
  void add_horizon(Stamp horizon, RocksStore::Batch* batch);
  void add_dropped(RocksStore::Batch* batch) const;
  void add_identity(RocksStore::Batch* batch) const;
  // Empty if any will do.
  [[nodiscard]] std::string_view needed_identity() const;
  void add_known(const Known& known, RocksStore::Batch* batch) const;
  void add_clock(RocksStore::Batch* batch);
  [[nodiscard]] std::string find_failure() const;
  // The batches of `unwritten` from `first` on are not written.
  void fail(const std::string& reason, const FrameQueue& unwritten = {}, size_t first = 0);
  // Whether further frames are kept while the disk fails. REQUIRES for both: mutex_ is locked.
  [[nodiscard]] bool keeps_missed();
  void mark_dirty(const FrameQueue::Batch& batch);
  void recover();
  [[nodiscard]] bool are_dirty_slots_read();
  [[nodiscard]] std::string write_dirty(RocksStore& store, const Slots& slots, Stamp horizon);
  void add_flushes_and_clock(RocksStore::Batch* batch);
  void run_rewrite(const Rewrite& order);
  [[nodiscard]] std::string fill(RocksStore& successor, const Rewrite& order);
  [[nodiscard]] std::string catch_up(RocksStore& successor, uint64_t position, Stamp horizon);
  void advance(uint64_t position);

  Replica& replica_;
  RocksStore& store_;
  const Config::Storage& config_;
  std::atomic<size_t> queue_bytes_max_{0};
  std::atomic<size_t> gather_bytes_{0};  // Enough to write without waiting for more.
  const Log& log_;
  std::function<void()> on_progress_;
  std::function<void(std::string)> on_state_;
  std::function<bool(SlotIndex)> is_read_;
  std::thread thread_;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::condition_variable written_;
  FrameQueue queue_;           // Guarded by mutex_, as is what follows.
  bool is_waiting_ = false;    // The thread waits for frames.
  bool is_gathering_ = false;  // The thread sleeps until there is enough to write.
  bool stopping_ = false;
  bool looks_ = false;
  bool tells_ = false;         // After append_known().
  bool syncs_now_ = false;     // After hurry_known().
  std::string reported_;       // By report_failure().
  bool hurries_ = false;       // Someone waits for the content of the queue.
  bool is_restoring_ = false;  // What was missed is being written.
  uint64_t appended_ = 0;
  size_t appends_ = 0;           // In the queue.
  size_t awaited_appends_ = 0;   // The thread waits for this many; 0: it does not.
  int64_t queued_since_us_ = 0;  // Of the first frame in the queue.
  FrameQueue missed_;            // The queue while the disk fails.
  size_t missed_bytes_max_ = 0;
  bool has_gap_ = false;  // Of some frames after those, only the slots are known.
  Slots dirty_;
  std::optional<RangeSet> missed_ranges_;  // What keep_flushes() was told in that gap.
  Known known_;
  std::string reason_;
  const Rewrite* rewrite_ = nullptr;  // Its caller waits.
  std::string rewrite_failure_;

  std::atomic<int64_t> failing_since_ms_{0};  // Changes under mutex_.
  std::atomic<uint64_t> queued_{0};
  std::atomic<int64_t> oldest_us_{0};  // When the oldest unwritten frame was appended, or 0.
  std::atomic<int64_t> late_us_{0};    // The same for the frame that was found late.
  std::atomic<uint64_t> safe_{0};
  std::atomic<bool> failing_{false};
  std::atomic<bool> flushed_{false};
  std::atomic<bool> leaves_identity_{false};
  std::atomic<uint64_t> batches_{0};
  std::atomic<uint64_t> syncs_{0};
  std::atomic<uint64_t> failures_{0};
  std::atomic<Stamp> safe_known_{0};
  std::atomic<Stamp> dropped_{0};  // These two are of the lineage.
  std::atomic<bool> was_stale_{false};
  std::atomic<uint64_t> kept_{0};
  std::atomic<SharedLogs*> ahead_{nullptr};
  // Used by the writing thread only.
  FrameQueue writing_;
  Known written_known_;
  Stamp safe_horizon_ = 0;
  bool is_unsynced_ = false;
  Identities identities_;
  mutable std::map<std::pair<uint32_t, bool>, std::string> identities_with_types_;
  std::string_view written_identity_;  // One of those, unless the disk has failed since.
  Slots unsynced_;                     // Those that a failing disk may lose although it took them.
  int64_t last_sync_ms_ = 0;
  size_t writing_appends_ = 0;
  size_t group_ = 0;           // Appends that clients are likely to make until the next sync.
  int64_t sync_us_ = 0;        // The time that the disk takes for a sync, smoothed.
  int lone_syncs_ = 0;         // Syncs without waiting since the group last failed to come ...
  int lone_syncs_wanted_ = 0;  // ... and how many there are to be.
};

}  // namespace dyno
