// SPDX-License-Identifier: Apache-2.0
//
// The data on disk as the rest of the process sees it: opened before the node serves, updated with
// every change of the data, and read back after a restart.
//
// Exists only if storage.mode is durable. The disk gets the same deltas as a replica would, so even
// a single node then keeps timestamps and tombstones. No other node can bring it an older write, so
// it soon drops the tombstones.
#pragma once

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/disk/store/rocks_store.h"
#include "engine/replica/origin.h"
#include "engine/replica/replica.h"
#include "protocol/peer_message.h"
#include "src/os/side_thread.h"
#include "src/storage/cold/kept_values.h"
#include "src/storage/host/storage_context.h"
#include "src/storage/log/sync_waiters.h"
#include "src/storage/log/warm_up.h"
#include "src/storage/log/write_log.h"
#include "src/storage/scrub/scrubber.h"
#include "src/storage/slot_heat.h"
#include "src/storage/snapshots.h"

namespace dyno {

class Client;
class RestoreDetector;
class Spill;

class Storage {
 public:
  static constexpr std::string_view kWouldFlush =
      "the data on disk was flushed while it had no replicas, and would now flush them, too. If "
      "this node has the data that matters, start it once with storage.salvage. If they have, move "
      "its storage.path aside";

  explicit Storage(const StorageContext& context);
  ~Storage();

  // Opens the directory. Returns why it cannot be used: in use by another process, written by
  // another cluster, rack or newer version, or damaged.
  [[nodiscard]] std::string open(int64_t started_ms);
  // The values that memory has no room for, which the disk has already.
  [[nodiscard]] ValueStore& values() { return *values_; }
  // Starts to write and to read back.
  void start(Spill& spill);
  // Once the settings are those of the ring. Warns if replies will wait long for the disk.
  void probe_syncs();
  // Why the data does not belong to this node of a ring; empty if it does. REQUIRES: all is read.
  [[nodiscard]] std::string look_for_strangers() const;
  // The single node has become a ring of one, whose data this is.
  void found_ring();
  // Records that the data is that of this member, in this epoch, and waits for the disk.
  // `has_missed`: the node was not there when it gained some of its ranges. Returns why that has
  // failed.
  [[nodiscard]] std::string keep_epoch(const Topology& topology, NodeIndex self, bool has_missed);
  // Call after the network threads have ended: stops the warm-up, background work and snapshots.
  // Only values that spill.h requests are still read, so Spill stops between this and stop().
  void quiesce();
  // When it returns, everything is on disk.
  void stop();

  // --- Network threads, for each request ---

  // True when the request has to wait: for its slot to be read, or for the disk to catch up. The
  // threads' disk_moved() is called when it can be tried again.
  [[nodiscard]] bool holds_back(Client& client, std::span<const std::string_view> args);
  // Whether replies to writes wait for the disk, and up to which position it has written.
  [[nodiscard]] bool replies_wait() const { return log_->replies_wait(); }
  [[nodiscard]] uint64_t safe() const { return log_->safe(); }
  // The ring's, or its own.
  [[nodiscard]] Replica* replica() { return replica_; }
  // One of record_names.h. Both wait for the disk, and return why they have failed.
  [[nodiscard]] std::string read_record(std::string_view name, std::string* bytes) {
    return store_.get(name, bytes);
  }
  [[nodiscard]] std::string write_record(std::string_view name, std::string_view bytes);
  [[nodiscard]] WriteLog& log() { return *log_; }

  // One thread, some ten times a second: if the machine's clock was ahead when the data was
  // written, stamps must age until it has caught up, and deadlines must not go by them.
  void let_clock_run();
  // Any thread: by how much the stamps are ahead of the machine's clock; 0 if that is little.
  [[nodiscard]] int64_t stamps_ahead_ms() const;

  // --- Commands ---

  // Serves the waiter when all earlier writes are on disk.
  void await_sync(std::shared_ptr<Waiter> waiter) { sync_waiters_->add(std::move(waiter)); }
  // Whether the process may end without a loss. Waits for a sync, and reads all data files if no
  // replica could mend them, unless the process is told to end meanwhile.
  [[nodiscard]] bool may_end();
  // Whether it is known already that only this process has some of the data. Logs why.
  [[nodiscard]] bool must_stay() const;
  // Whether the next start would find all data, as far as is known.
  [[nodiscard]] bool is_sound() const {
    return !log_->is_failing() && scrubber_->figures().damage.empty();
  }
  [[nodiscard]] bool is_mending() const { return store_.is_suspect() && log_->has_failed(); }
  [[nodiscard]] Snapshots& snapshots() { return *snapshots_; }

  [[nodiscard]] const WarmUp& warm_up() const { return *warm_up_; }
  [[nodiscard]] const Scrubber& scrubber() const { return *scrubber_; }
  [[nodiscard]] WriteLog::Figures log_figures() const { return log_->figures(); }
  // As measured at the start; 0 unless replies have waited for syncs then, and do now.
  [[nodiscard]] int64_t sync_us() const;
  [[nodiscard]] RocksStore::Figures store_figures() const { return store_.figures(); }
  [[nodiscard]] uint64_t refused_records() const { return store_.refused_records(); }

  // For a node of a ring: whether it starts with data, and what that data is known to contain.
  struct Kept {
    bool has_data = false;
    bool lacks_writes = false;  // Acknowledged ones, by damage; until the others have repaired it.
    bool has_holes = false;     // See Steward::note_holes().
    bool had_early_tear = false;  // See RocksStore.
    Stamp early_flush = 0;        // See Steward::note_early_flush().
    KnownData known;
    std::string ring;  // See RingIdentity::begin(), also for what follows.
    int64_t flushed_ms = 0;
    bool has_data_aside = false;
    bool is_of_single_node = false;
    std::string restore_evidence;  // See RestoreDetector.
  };
  [[nodiscard]] const Kept& kept() const { return kept_; }
  // Those of ring/consensus/raft/log_records.h, as the start has found them.
  [[nodiscard]] StoredLogs take_stored_logs() { return std::exchange(stored_logs_, {}); }
  // Differs for a copy of the data, such as a snapshot that was put back.
  [[nodiscard]] const std::string& copy_mark() const;
  // Soon removes deleted data from the files, which compaction would otherwise do in time.
  void compact_soon() { compact_soon_.store(true); }
  // The same, once the disk has all that was erased so far.
  void compact_when_written() {
    log_->append_known();  // Erasing a slot takes no position.
    compacts_at_.store(log_->appended());
  }
  [[nodiscard]] bool is_compacting() const { return compact_soon_.load() || is_compacting_.load(); }
  struct Compactions {
    uint64_t count = 0;
    int64_t began_us = 0;  // Monotonic; 0: none is running.
    int64_t took_ms = -1;  // The last one, as is the next.
    bool has_failed = false;
  };
  [[nodiscard]] Compactions compactions() const;
  // Whether damaged files were set aside, and nobody has deleted them yet.
  [[nodiscard]] bool keeps_damaged() const { return keeps_damaged_.load(); }

 private:
  // How long the log may take to write what it has been given.
  static constexpr int64_t kDrainMs = 10'000;

  struct Alone {
    explicit Alone(const StorageContext& context);
    Replica replica;
    Origin origin;
  };

  [[nodiscard]] bool is_alone() const { return context_.ring == nullptr; }
  [[nodiscard]] std::string member_identity() const;
  [[nodiscard]] std::string check_identity();
  [[nodiscard]] std::string read_clock_and_flushes();
  [[nodiscard]] std::string open_ring_records();
  void renew_canary();
  // Sets `lacks_ranges` if the data is from before the node gained some.
  [[nodiscard]] std::string check_member(bool was_in_ring, bool* lacks_ranges);
  void add_epoch(const Topology& topology, NodeIndex self, RocksStore::Batch* batch);
  // For a single node with the data of a ring's node.
  [[nodiscard]] std::string guard_data_of_ring(RocksStore::Batch* batch);
  [[nodiscard]] std::string read_known();
  [[nodiscard]] std::string follow_list(RocksStore::Batch* batch);
  [[nodiscard]] std::string read_heat();
  void note_use(std::span<const std::string_view> args);
  void write_heat();
  [[nodiscard]] std::string open_store(RocksStore::Options options);
  [[nodiscard]] bool has_replicas() const;
  [[nodiscard]] std::string begin_salvage(RocksStore::Batch* added);
  void log_repairs(const std::string& path, const std::string& keep_path, uint64_t given_up) const;
  // Where damaged logs are copied, and damaged stores moved.
  [[nodiscard]] std::string damaged_path() const;
  // Whether the node has set its store aside, and serves although nobody could replace that.
  [[nodiscard]] bool is_only_copy_aside() const;
  [[nodiscard]] std::string snapshot_refusal() const;
  void look_at_damaged();
  void look_at_repair();
  void tend();
  void follow_maxmemory();
  void shorten_log();
  void log_unreachable_keys();
  [[nodiscard]] bool has_much_to_reclaim(bool is_idle);
  [[nodiscard]] bool files_dwarf_data() const;
  void compact();
  [[nodiscard]] bool ends() const;
  // Tombstones up to `horizon` can go once the log is kept up to `position`.
  struct Tombstones {
    Stamp horizon = 0;
    uint64_t position = 0;
  };
  void forget(Tombstones* tombstones);
  // The same on the thread of the warm-up, for the slot that it reads.
  void forget_evicted(SlotIndex slot, int64_t now_ms);
  [[nodiscard]] Tombstones tombstones_at(int64_t now_ms) const;
  void collect(SlotIndex slot, Stamp horizon, int64_t now_ms);

  const StorageContext& context_;
  RocksStore store_;
  std::unique_ptr<Alone> alone_;  // A ring that the node founds goes on with it.
  Replica* replica_ = nullptr;
  std::unique_ptr<WriteLog> log_;
  std::unique_ptr<KeptValues> values_;
  std::unique_ptr<SyncWaiters> sync_waiters_;
  std::unique_ptr<WarmUp> warm_up_;
  std::unique_ptr<Scrubber> scrubber_;
  std::unique_ptr<Snapshots> snapshots_;
  SlotHeat heat_;
  std::atomic<int64_t> sync_us_{0};
  Kept kept_;
  StoredLogs stored_logs_;
  std::unique_ptr<RestoreDetector> restores_;
  Tombstones evicted_;  // Of forget_evicted().
  std::atomic<bool> compact_soon_{false};
  std::atomic<uint64_t> compacts_at_{UINT64_MAX};  // A position of the log.
  std::atomic<uint32_t> missed_epoch_{0};  // In which the data has got holes; 0: it has not.
  std::atomic<bool> is_compacting_{false};
  std::atomic<bool> keeps_damaged_{false};
  // As of the last compact(), which has them to itself while is_compacting_.
  struct {
    uint64_t disk_bytes = 0;
    uint64_t data_bytes = 0;
  } compacted_;
  uint64_t appended_before_ = 0;      // As of tend()'s last look.
  int64_t keys_max_ = 0;              // Since has_much_to_reclaim() was last true,
  uint64_t appended_at_reclaim_ = 0;  // and the position of the log then.
  bool has_told_only_copy_ = false;
  bool has_counted_files_ = false;
  // Counters outlast a flush until they are collected; then the files are rewritten once more.
  bool has_flushed_counters_ = false;
  std::thread tender_;

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  bool stopping_ = false;  // Guarded by mutex_, as is the next.
  Compactions compactions_;

  // Takes minutes when there is much data. Ends first.
  SideThread compacting_{"compact"};
};

}  // namespace dyno
