// SPDX-License-Identifier: Apache-2.0
//
// How changes (record.h) reach a store that outlives its process. RocksDB needs several times as
// long to log, sort and flush a record as the engine does for the command that wrote it. So it gets
// all changes of a batch as one *page*, and the records come later, already sorted:
//
//   write    The page goes into a column family for pages, and so into RocksDB's log. Its changes
//            are also kept in a buffer (write_buffer.h), where reads find them.
//   settle   A thread turns a full buffer into a file with one change for each record, which
//            RocksDB takes over as it is. Then the pages are deleted. There are two families, which
//            take turns with the buffers: so one can be flushed when it has no page to write.
//   open     The pages that are not settled are read into the buffer. A gap in their numbers is
//            damage: RocksDB overlooks some logs that are missing or cut short.
//
// A batch with large values gets no page, which would mean two more copies of them in memory, and
// one more on disk. It is settled at once, in one file with the buffer.
//
//   page := number:u64 (big-endian)  ->  changes
//
// Each file of records also says how many pages are settled, so no page is ever applied twice. It
// is added only when its pages are synced, so whatever survives a crash is a prefix of the changes.
//
// Builds of RocksDB with assertions, such as Debian's, end the process when a log is written or
// synced after a failure. So one thread at a time uses the log, and none once that has failed.
// A sync would then hold up writes for as long as the disk needs for megabytes. So a *presync* goes
// first, beside the writes, and leaves little to the sync. No promise rests on it.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/disk/record.h"
#include "engine/disk/write_buffer.h"

namespace rocksdb {
class ColumnFamilyHandle;
struct ColumnFamilyOptions;
class DB;
struct ExternalSstFileInfo;
class Snapshot;
class SstFileWriter;
class Status;
}  // namespace rocksdb

namespace dyno {

class LogFiles;

// Thread-safe, except for open(). Functions that return a string return the reason for a failure,
// empty on success.
class Journal {
 public:
  // The file that is being written, in the store's directory.
  static constexpr std::string_view kFileName = "settling";

  using Families = std::array<rocksdb::ColumnFamilyHandle*, 2>;

  // `fold` and `logs` must outlive this. Buffers and pages take about `memory_bytes` together.
  Journal(RecordFold& fold, LogFiles& logs, size_t memory_bytes);
  ~Journal();
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  void set_memory_bytes(size_t memory_bytes);
  // What the families must be opened with.
  [[nodiscard]] rocksdb::ColumnFamilyOptions family_options() const;
  // What is no failure of open(), but the end of the journal.
  enum class Salvage {
    kNothing,
    kGap,     // The pages behind it are deleted.
    kDamage,  // In a file, as a snapshot has its pages. The store must then be rewritten.
  };
  // The database must outlive this.
  [[nodiscard]] std::string open(rocksdb::DB& db, Families families, Salvage salvage);
  // The damage at which that has ended it, if any.
  [[nodiscard]] const std::string& damage() const { return damage_; }

  // As RocksStore::write(). Waits while both buffers are full. Once settling has failed, it fails
  // too, until resume() succeeds.
  [[nodiscard]] std::string write(std::string changes, bool sync);
  // The same for a batch with large values.
  [[nodiscard]] std::string write_large(std::span<const Change> changes, bool sync);
  [[nodiscard]] std::string sync();
  // Its failure breaks the log, as that of a sync does.
  void presync();
  // Returns when everything written before is settled, and in no log.
  [[nodiscard]] std::string settle();
  [[nodiscard]] std::string resume();
  // Why RocksDB's log is broken, if it is: nothing helps then but to reopen the database.
  [[nodiscard]] std::string log_failure() const;
  // Runs something else that uses the log, unless that is broken. Writes wait meanwhile.
  [[nodiscard]] std::string between_writes(const std::function<std::string()>& run);

  // Changes that were not settled when they were found, in their order.
  struct Unsettled {
    std::vector<Change> changes;
    size_t older_count = 0;                    // Those from the older buffer ...
    uint64_t older_end = 0;                    // ... and the number after its last page.
    std::shared_ptr<const WriteBuffer> older;  // These two keep the views valid.
    std::shared_ptr<const WriteBuffer> newer;
  };
  // `what`: a slot or a key, see WriteBuffer::find().
  template <class What>
  [[nodiscard]] Unsettled find(const What& what) const {
    const std::lock_guard lock(mutex_);
    Unsettled found{.older_end = sealed_end_, .older = sealed_, .newer = filling_};
    if (sealed_ != nullptr) sealed_->find(what, &found.changes);
    found.older_count = found.changes.size();
    filling_->find(what, &found.changes);
    return found;
  }
  // Drops the changes that the records have in a snapshot, which was taken after find(). Applied
  // twice, a write that lost to a tombstone would come back once the tombstone has gone.
  [[nodiscard]] std::string drop_settled(const rocksdb::Snapshot* snapshot, Unsettled* found) const;

  struct Figures {
    size_t changes = 0;
    size_t memory_bytes = 0;
    bool is_full = false;  // Writes wait.
  };
  [[nodiscard]] Figures figures() const;
  // Files that hold pages.
  [[nodiscard]] size_t file_count() const;

 private:
  // Hands the buffer to the thread. REQUIRES: writing_ is locked, too.
  [[nodiscard]] std::string seal(std::unique_lock<std::mutex>& lock);
  // Waits until the thread has nothing to do, and returns failure_.
  [[nodiscard]] std::string await_thread(std::unique_lock<std::mutex>& lock);

  // As between_writes(), for the journal's own use of the log, whose failure breaks it.
  [[nodiscard]] std::string use_log(const std::function<rocksdb::Status()>& use);
  // Reads the number of the first page that is not settled.
  [[nodiscard]] std::string read_settled(const rocksdb::Snapshot* snapshot, uint64_t* end) const;

  [[nodiscard]] std::string read_pages(Salvage salvage);
  [[nodiscard]] std::string delete_pages_from(uint64_t first);

  [[nodiscard]] std::string settle_with(std::span<const Change> later);

  // What becomes a file: a buffer, whose last page is before `end`, and changes that follow it.
  struct Settling {
    std::shared_ptr<const WriteBuffer> buffer;
    uint64_t end = 0;
    size_t family = 0;  // Of its pages.
    std::span<const Change> later = {};
  };

  void run();
  // One thread at a time.
  [[nodiscard]] std::string settle_now(const Settling& settling);
  [[nodiscard]] std::string add_file(const Settling& settling);
  [[nodiscard]] rocksdb::Status fill_file(const Settling& settling, rocksdb::SstFileWriter* file,
                                          size_t* largest_bytes);
  void note_file(size_t largest_bytes);
  [[nodiscard]] std::string ingest(const rocksdb::ExternalSstFileInfo& file);
  [[nodiscard]] std::string drop_pages(size_t family);

  rocksdb::DB* db_ = nullptr;
  Families families_{};
  RecordFold& fold_;
  LogFiles& logs_;
  std::string damage_;
  std::atomic<size_t> buffer_bytes_{0};
  // RocksDB leaves the pages before this one out of the files that it writes.
  const std::shared_ptr<std::atomic<uint64_t>> first_kept_;
  std::thread thread_;
  // For whoever settles: the files with a large record since compaction was last asked for, and the
  // sum of the largest of each.
  size_t large_files_ = 0;
  size_t large_bytes_ = 0;

  std::mutex writing_;      // Keeps pages in the order of their numbers. Locked before mutex_.
  uint64_t next_page_ = 0;  // Guarded by writing_.

  mutable std::mutex logging_;  // Never locked together with mutex_.
  std::string log_failure_;     // Guarded by logging_.

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::shared_ptr<WriteBuffer> filling_;       // Guarded by mutex_, as is what follows.
  std::shared_ptr<const WriteBuffer> sealed_;  // Null unless the thread has to settle it.
  uint64_t sealed_end_ = 0;                    // The number after its last page.
  size_t turn_ = 0;                            // The family of filling_.
  std::string failure_;
  bool stopping_ = false;
};

}  // namespace dyno
