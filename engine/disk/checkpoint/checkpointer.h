// SPDX-License-Identifier: Apache-2.0
//
// The files of a durable node. Start here for engine/disk/; docs/internals/storage.md has the
// details, and src/storage/disk_tier.h says who calls this.
//
// The data is in RocksDB, with one record for each key. But RocksDB's own log and memtables are too
// slow for single writes. So Dyno has its own write-ahead log, gathers changes in its own buffer,
// and hands RocksDB complete sorted files:
//
//   store/       RocksStore::write() gets a WriteBatch from src/storage/
//                   |
//   checkpoint/  Checkpointer::write()
//                   |--> log/         WriteAheadLog     one record, appended to the newest segment
//                   '--> checkpoint/  WriteBuffer       the changes since the last checkpoint
//                                        | sealed when it is full, or the log is long
//                                        v
//                        store/       RocksCheckpoints  a sorted file with one change for each key
//
// A write is stored when the log has it. A *checkpoint* later adds a whole buffer to the records of
// the keys, on a thread of its own, together with the number of the first log record that it lacks.
// That record begins a segment, so the earlier segments can be deleted. A read combines RocksDB's
// record of a key with its changes in the buffers.
//
// A restart reads the checkpoint's number, and replays the log from there into a buffer
// (log_replay.h). From earlier segments it takes only Raft entries. So no change is applied twice,
// and what survives a crash is always a prefix of the batches. A crash may leave a torn end, which
// log/log_reader.h distinguishes from damage.
//
// The Raft entries of all groups are in the same write-ahead log, and in no checkpoint. A segment
// stays while it has an entry that is not erased, or that entry is written again at the beginning
// of a later segment. A write that is in an entry is not stored a second time (write_batch.h).
//
// The rest of store/ opens, checks and salvages RocksDB's files; begin with store/rocks_store.h.
// The files beside the three subfolders convert values that leave memory (cold_value.h).
//
// Functions that return a string return the reason for a failure, empty on success. Thread-safe,
// except for open().
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include "engine/disk/checkpoint/checkpoint_schedule.h"
#include "engine/disk/checkpoint/live_entries.h"
#include "engine/disk/checkpoint/log_replay.h"
#include "engine/disk/checkpoint/write_batch.h"
#include "engine/disk/checkpoint/write_buffer.h"
#include "engine/disk/log/write_ahead_log.h"

namespace dyno {

// The records of the keys.
class Checkpoints {
 public:
  virtual ~Checkpoints() = default;

  // Adds the buffer and `end` to them, both or neither, and returns when the disk has that. Calls
  // pause() between keys.
  [[nodiscard]] virtual std::string write(const WriteBuffer& buffer, uint64_t end,
                                          const std::function<void()>& pause) = 0;
};

// Begins the log for a checkpoint that lacks the records from `first` on, in place of any other.
[[nodiscard]] std::string begin_log(WriteAheadLog& log, uint64_t first,
                                    std::span<const GroupEntry> entries = {});

class Checkpointer {
 public:
  // The first two must outlive this.
  Checkpointer(LogFolder& folder, Checkpoints& checkpoints, size_t buffer_bytes);
  ~Checkpointer();
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  // Goes on where the replay has ended. See WriteAheadLog::open().
  [[nodiscard]] std::string open(Replay replay, bool sync_may_have_failed);
  void set_buffer_bytes(size_t bytes);

  // Waits while both buffers are full. Once a checkpoint has failed, it fails too, until resume()
  // succeeds.
  [[nodiscard]] std::string write(const WriteBatch& batch, bool sync);
  [[nodiscard]] std::string sync() { return log_.sync(); }
  // Why the log has to be opened anew, if so.
  [[nodiscard]] std::string log_failure() const { return log_.failure(); }
  // Returns when everything written before is in a checkpoint, and its segments are gone.
  [[nodiscard]] std::string checkpoint();
  [[nodiscard]] std::string resume();
  // Calls frozen() as soon as later writes are left out. Makes a checkpoint of all others, and then
  // runs copy() for it, with the entries of that moment, before any later checkpoint begins.
  using Copy = std::function<std::string(uint64_t checkpoint, std::span<const GroupEntry> entries)>;
  [[nodiscard]] std::string freeze(const std::function<void()>& frozen, const Copy& copy);
  // Reads all of the log that a restart would. Writes wait meanwhile.
  [[nodiscard]] LogEnd verify_log();

  [[nodiscard]] std::vector<GroupEntry> entries() const;
  // The number of the next record.
  [[nodiscard]] uint64_t log_end() const;

  // Changes that were in no checkpoint when they were found, in their order.
  struct Recent : WriteBuffer::Found {
    // Drops those that a checkpoint has, which was read after they were found. Applied twice, a
    // write that lost to a tombstone would come back once the tombstone has gone.
    void keep_from(uint64_t checkpoint);

    size_t older_count = 0;  // Those from the sealed buffer,
    uint64_t older_end = 0;  // and the number after its last record.
  };
  // `what`: a slot or a key, see WriteBuffer::find().
  template <class What>
  [[nodiscard]] Recent find(const What& what) const {
    const std::lock_guard lock(mutex_);
    Recent found;
    if (sealed_ != nullptr) sealed_->find(what, &found);
    found.older_count = found.changes.size();
    found.older_end = sealed_end_;
    filling_->find(what, &found);
    return found;
  }

  struct Figures {
    size_t keys = 0;
    size_t memory_bytes = 0;
    uint64_t log_bytes = 0;
    uint64_t entry_bytes = 0;  // Of the log: no checkpoint frees these.
    bool is_full = false;      // Writes wait.
  };
  [[nodiscard]] Figures figures() const;

 private:
  using Lock = std::unique_lock<std::mutex>;

  // These are called with writing_ locked, and those with a lock also with mutex_.
  [[nodiscard]] std::string append(const WriteBatch& batch, bool sync);
  [[nodiscard]] std::string seal_if_due(Lock& lock);
  [[nodiscard]] std::string seal_now(Lock& lock, bool carries);
  // REQUIRES: may_seal().
  [[nodiscard]] std::string seal(Lock& lock, bool carries);

  // These are called with mutex_ locked.
  [[nodiscard]] bool may_seal() const { return sealed_ == nullptr && !is_frozen_; }
  [[nodiscard]] CheckpointSchedule::Backlog backlog() const {
    return {filling_->memory_bytes(), log_bytes_, segments_};
  }
  // Hurries the thread until is_done(), or it has failed. Returns why it has.
  [[nodiscard]] std::string await(Lock& lock, const std::function<bool()>& is_done);

  void run();
  void pause();

  LogFolder& folder_;
  Checkpoints& checkpoints_;
  WriteAheadLog log_;
  std::thread thread_;

  mutable std::mutex writing_;  // Keeps the buffer in the order of the log. Locked before mutex_.

  mutable std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  CheckpointSchedule schedule_;
  LiveEntries entries_;  // Changed under both locks.
  std::shared_ptr<WriteBuffer> filling_;
  uint64_t log_bytes_ = 0;  // These two are of the records in filling_.
  size_t segments_ = 0;
  std::shared_ptr<const WriteBuffer> sealed_;  // Null unless the thread has to write it.
  uint64_t sealed_end_ = 0;                    // The first record of filling_.
  uint64_t oldest_segment_ = 0;                // As that record says.
  size_t waiters_ = 0;
  bool is_frozen_ = false;
  bool is_stopping_ = false;
  std::string failure_;
};

}  // namespace dyno
