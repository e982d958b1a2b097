// SPDX-License-Identifier: Apache-2.0
//
// The queue of writes to disk. Any thread appends the frames that it wrote; one thread hands all
// that has gathered to the write-ahead log (engine/disk/checkpoint/checkpointer.h), and publishes
// how far the disk has got. Despite its name, it is no log of its own.
//
//   queue      frames (delta.h), and between them changes (record.h) for what the node forgets
//   position   bytes of frames appended so far; a reply waits for its write's position, or for
//              the marks of the slots that it has read
//   mark       of a slot: the position of its last write. LeaderState has marks of its own, which
//              are indexes of Raft entries.
//   safe       position up to which storage.fsync's promise holds: at `always` synced to disk, at
//              `everysec` and `no` handed to the system. Replies wait for it, except at `everysec`
//              with storage.await_write off. Writers then wait only when the disk is late: when the
//              oldest unwritten frame has waited for a second.
//
// A write to the disk costs as much as dozens of commands. So a network thread whose replies wait
// wakes the writing thread only at the end of its turn, or when it has appended much (Turns).
//
// When the disk fails, commands that write are refused with the reason, and reads continue. What it
// has missed is kept, and written in order when it recovers, which is tried twice a second: so a
// recovery that is interrupted leaves whole commands, too. The ring and expiry go on changing the
// data. If that is too much to keep, or the disk may have lost earlier writes, only the numbers of
// the slots are remembered. Those slots are then written again from memory. A failed sync is never
// simply repeated: the store makes a checkpoint, and begins a new log.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/replica.h"
#include "ring/consensus/proposals/shared_logs.h"
#include "src/config/config.h"
#include "src/os/side_thread.h"
#include "src/stats/log.h"
#include "src/storage/log/append_queue.h"
#include "src/storage/log/disk_outage.h"
#include "src/storage/log/format_identity.h"
#include "src/storage/log/group_commit.h"
#include "src/storage/log/known_records.h"
#include "src/storage/log/missed_writes.h"
#include "src/storage/log/record_writer.h"
#include "src/storage/log/store_rewrite.h"
#include "src/storage/log/sync_schedule.h"

namespace dyno {

class WriteLog final : public FrameLog {
 public:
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
  // The writing thread calls these.
  struct Hooks {
    // safe() has grown, or the queue has room again.
    std::function<void()> on_progress;
    // With the reason when the disk fails, and with nothing when it works again.
    std::function<void(std::string)> on_state;
    // Whether memory has all that the disk has of a slot, after a restart.
    std::function<bool(SlotIndex)> is_read;
  };

  // While one exists, what its thread appends may wait for the next end_turn() of any thread.
  class Turns {
   public:
    Turns();
    ~Turns();
    Turns(const Turns&) = delete;
    Turns& operator=(const Turns&) = delete;
  };

  WriteLog(Replica& replica, RocksStore& store, const Config::Storage& config,
           size_t queue_bytes_max, FormatIdentity::Texts identities, const Log& log);
  ~WriteLog() override { stop(); }

  // Sets what the directory has. Call before start().
  void begin(const KnownData& known) { known_.begin(known); }
  void start(Hooks hooks);
  // Writes and syncs everything appended, and ends the thread.
  void stop();

  // Any thread. Frames that are appended together become durable together.
  void append(std::span<const std::string_view> frames) override;
  void mark(std::optional<SlotIndex> slot) override;
  void replace_slot(SlotIndex slot, std::string_view frames) override;
  void replace_key(SlotIndex slot, int db, std::string_view name, std::string_view frame) override;
  void forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) override;
  void keep_flushes(std::span<const TokenRange> ranges, int db) override;
  void end_turn();
  // A record that is not of a key; without bytes it is erased.
  void put(std::string_view name, std::string_view bytes) {
    append_change(RecordKey::other(name), bytes, /*replaces=*/true);
  }
  void put_entry(GroupEntry entry) { enqueue({.of_entry = std::move(entry)}); }
  void erase_entry(const EntryId& id) { enqueue({.of_entry = id}); }
  // The writing thread asks it for its own entries after it has taken some frames, and writes them
  // first. Once; it must outlive the thread.
  void put_ahead(SharedLogs& logs) { writer_.put_ahead(logs); }
  // `known` is written with the next frames, or by itself after some seconds without any.
  [[nodiscard]] Stamp keep_known(Stamp known, Stamp horizon) override {
    return known_.raise(known, horizon);
  }
  // It is written with the next frames, or at the next look().
  void keep_lineage(const Lineage& lineage) override { known_.set_lineage(lineage); }
  // The next drain() waits for both, too.
  void append_known();
  // Writes and syncs both at once.
  void hurry_known();
  void leave_identity() { identity_.leave(); }
  void set_queue_bytes_max(size_t bytes) { queue_.set_bytes_max(bytes); }

  // Whether replies to writes wait until safe() has reached their position.
  [[nodiscard]] bool replies_wait() const;
  // The position after the calling thread's last append().
  [[nodiscard]] static uint64_t position_of_thread();
  [[nodiscard]] uint64_t appended() const { return appended_.load(std::memory_order_acquire); }
  // The position after the last command that has changed the slot. Ask after reading it.
  [[nodiscard]] uint64_t mark_of(SlotIndex slot) const {
    return std::max(marks_[slot].load(std::memory_order_relaxed),
                    mark_of_all_.load(std::memory_order_relaxed));
  }
  [[nodiscard]] uint64_t safe() const { return safe_.load(std::memory_order_acquire); }
  // Position up to which a restart finds everything that storage.fsync promises, even after the
  // disk has failed. At `everysec` it is behind safe() by a second or more.
  [[nodiscard]] uint64_t kept() const { return kept_.load(std::memory_order_acquire); }
  // False: the disk is too far behind, and writers should wait for on_progress.
  [[nodiscard]] bool has_room() override { return !is_full(); }
  [[nodiscard]] bool is_full() const { return queue_.is_full(); }
  // Called regularly by the network threads: checks whether the disk is late.
  void look_at_time();
  // See AppendQueue.
  [[nodiscard]] int64_t waited_us() const;
  [[nodiscard]] bool is_failing() const { return outage_.is_failing(); }
  [[nodiscard]] uint64_t failures() const { return outage_.failures(); }
  // Like is_failing(), but also while the log tries to recover.
  [[nodiscard]] bool has_failed() const { return outage_.has_begun(); }
  // Waits until everything appended before, up to `position`, is with the system, but at most
  // `timeout_ms`, or until the disk begins to fail. Meanwhile the thread writes without gathering.
  [[nodiscard]] bool drain(int64_t timeout_ms, uint64_t position = UINT64_MAX);
  // Makes the thread check that the directory still exists, and that the store takes writes.
  void look();
  // For others who write to the store: after a failure it takes nothing until the log recovers.
  void report_failure(const std::string& reason);
  // Replaces the store with one that is written from memory, and returns why that has failed. The
  // disk counts as failing meanwhile. REQUIRES: all slots are read; one at a time, before stop().
  [[nodiscard]] std::string rewrite(const StoreRewrite::Order& order);
  [[nodiscard]] bool take_flushed() { return writer_.take_flushed(); }
  [[nodiscard]] Figures figures() const;

 private:
  // What other threads want of the next round.
  struct Requests {
    bool looks = false;
    bool hurries = false;  // Someone waits for the content of the queue.
    bool tells_known = false;
    bool syncs = false;
    std::string failure;  // By report_failure().
  };
  // What the thread has taken for one write, besides writing_.
  struct Round {
    Requests requests;
    uint64_t position = 0;
    size_t appends = 0;
    KnownData known;
    bool had_no_room = false;
    StoreRewrite* rewrite = nullptr;
  };
  // One that runs beside the writes, and what it will make safe.
  struct Sync {
    std::future<std::string> failure;
    uint64_t position = 0;
    KnownData known;
  };
  // The thread sleeps until there is any frame, or enough of them.
  enum class Sleep : uint8_t { kAwake, kUntilAny, kUntilEnough };

  void enqueue(const FrameQueue::Append& more);
  [[nodiscard]] bool has_due_frames() const {
    return !queue_.frames().empty() && !awaits_turn_.load(std::memory_order_relaxed);
  }
  // Whether the thread has to be notified of the queue's frames.
  [[nodiscard]] bool end_sleep();
  void enqueue_frames(std::span<const std::string_view> frames, std::optional<SlotIndex> replaced,
                      std::optional<EntryPlace> place = {});
  void append_change(const RecordKey& key, std::string_view bytes, bool replaces);

  void run();
  // Nothing when everything is done and stop() was called.
  [[nodiscard]] std::optional<Round> await_round();
  void sleep(std::unique_lock<std::mutex>& lock);
  void await_group(std::unique_lock<std::mutex>& lock);
  void write(const Round& round);
  // False after it has called fail().
  [[nodiscard]] bool write_frames(const FrameQueue& frames, const KnownData& known, bool sync);
  void advance(uint64_t position, size_t appends);
  void sync_if_due();
  // Waits for the running one, if there is any.
  void end_sync();
  // All that was written is now as safe as storage.fsync promises.
  void note_kept();
  // Everything taken from the queue is written, and synced if that was due.
  void note_written();
  void finish();

  [[nodiscard]] std::string find_failure() const;
  // The batches of `unwritten` from `first` on are not written.
  void fail(const std::string& reason, const FrameQueue& unwritten = {}, size_t first = 0);
  void recover();
  // Writes what the disk has missed. False if that is not over.
  [[nodiscard]] bool restore(uint64_t* position, size_t* bytes);
  void run_rewrite(StoreRewrite& job);

  Replica& replica_;
  RocksStore& store_;
  const Config::Storage& config_;
  const Log& log_;
  Hooks hooks_;
  std::thread thread_;
  std::atomic<uint64_t> appended_{0};                      // Changed under mutex_.
  std::array<std::atomic<uint64_t>, kSlotCount> marks_{};  // Each under its slot's lock.
  std::atomic<uint64_t> mark_of_all_{0};
  std::atomic<uint64_t> safe_{0};
  std::atomic<uint64_t> kept_{0};
  std::atomic<uint64_t> batches_{0};
  std::atomic<uint64_t> syncs_{0};
  std::atomic<bool> awaits_turn_{false};  // All of the queue does. Changed under mutex_.

  // Of the writing thread, except where they say otherwise.
  KnownRecords known_;
  FormatIdentity identity_;
  RecordWriter writer_{replica_, store_, known_, identity_};
  SyncSchedule schedule_;
  std::optional<Sync> sync_;
  std::optional<SideThread> syncer_;  // From start() until stop().
  FrameQueue writing_;

  mutable std::mutex mutex_;  // Guards the rest, with the same exception.
  std::condition_variable wake_;
  std::condition_variable written_;
  AppendQueue queue_;
  GroupCommit group_;
  DiskOutage outage_;
  MissedWrites missed_;
  Requests requests_;
  StoreRewrite* rewrite_ = nullptr;  // Its caller waits.
  Sleep sleep_ = Sleep::kAwake;
  bool is_stopping_ = false;
};

}  // namespace dyno
