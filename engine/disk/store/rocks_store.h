// SPDX-License-Identifier: Apache-2.0
//
// The data set on disk: one record for each key (record.h), in RocksDB. A write to a key is a frame
// (delta.h), which RocksDB takes as a merge operand and later folds into the existing record
// (delta_fold.h). So a write never reads, whatever it changes. Writes go to a write-ahead log, and
// reach the records as checkpoints (checkpointer.h); reads see them at once.
//
// A scratch store holds the values of cold keys (cold_value.h), which are useless once the process
// has ended: it is emptied when it is opened, keeps no log, and its records are values, not frames.
// They are only put, erased and read by name.
//
// A torn end of the log, which a crash leaves behind, is cut off; damage
// anywhere else is reported, and the store is not opened. A damaged log can be *salvaged*: the
// store then has all changes up to some moment before the damage, and no later one. So can
// damaged data files: each key is then as it was last written, or gone. A store with other damage
// can be *replaced* by an empty one, or *rewritten* while it is open.
//
// Functions that return a string return the reason for a failure (store_failure.h), empty on
// success. Thread-safe, except for open(). Nothing outside this folder knows RocksDB.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/disk/checkpoint/record.h"
#include "engine/disk/checkpoint/write_batch.h"
#include "engine/disk/log/log_folder.h"
#include "engine/disk/store/rocks_data_file.h"
#include "engine/disk/store/segment_files.h"
#include "engine/disk/store/store_failure.h"
#include "engine/disk/store/store_folder.h"
#include "engine/replica/delta/log_entry.h"
#include "engine/replica/delta/stamp.h"
#include "protocol/token.h"

namespace rocksdb {
class FileSystem;
}

namespace dyno {

class KeyCensus;

class RocksStore {
 public:
  struct Options {
    std::string path;
    size_t cache_bytes = size_t{64} << 20;   // For blocks that were read.
    size_t buffer_bytes = size_t{16} << 20;  // Writes gathered before they become a file.
    // The list of files is a log, which a start reads. It is written anew when it is that long.
    size_t list_bytes_max = size_t{4} << 20;
    HashRule hash_rule{0};  // A flush may cover only some tokens.
    bool is_scratch = false;
    // If not empty, open() salvages damaged logs, after it has copied them to this directory.
    std::string salvage_path;
    // open() checks all files, salvages those that are corrupt, and replaces a store that is beyond
    // that. It moves that into `salvage_path`, unless an earlier one is still there.
    bool replaces_damaged = false;
    // open() checks all files, and salvages even those that have bad sectors. No compaction begins
    // before: one that meets damage stops the store.
    bool salvages_files = false;
    // Unless empty, a thread calls it when it begins a compaction, and when it ends that.
    std::function<void(bool begins)> note_compaction;
    // Unless empty, it is told why a key could not be read.
    std::function<void(const std::string& why)> note_failure;
    // Null: the machine's file system. Tests of failing disks set their own, and the next.
    std::shared_ptr<rocksdb::FileSystem> files;
    std::function<std::unique_ptr<LogFolder>(std::string path)> segments = segments_in;
  };

  using Batch = WriteBatch;

  struct Figures {
    uint64_t disk_bytes = 0;  // Of the records.
    uint64_t log_bytes = 0;
    uint64_t memory_bytes = 0;  // Buffers, cache, and the memory of open files.
    uint64_t keys_estimate = 0;
    uint64_t compaction_debt_bytes = 0;
    bool is_delayed = false;  // Writes are slowed down or stopped to let compaction catch up.
    uint64_t cache_hits = 0;
    uint64_t cache_misses = 0;
  };

  // For a salvage of data files.
  struct Salvager {
    // Comes first. It reads the other records that are to be kept, and may add new ones.
    std::function<std::string(Batch* added)> begin;
    // Is told of the lost keys whose names can still be read.
    std::function<void(const RecordKey& key)> give_up;
    std::string keep_path;  // Unless empty, the old files are linked into it.
  };
  // The damage that open() has got past; empty: there was none.
  struct Repairs {
    std::string log;
    std::string data_file;
    uint64_t slots = 0;  // That may have lost keys by that.
    std::string store;   // It was replaced.
  };

  RocksStore();
  ~RocksStore();
  RocksStore(const RocksStore&) = delete;
  RocksStore& operator=(const RocksStore&) = delete;

  // Opens the directory, and creates it if it does not exist. Without a salvager, damaged data
  // files are beyond salvage.
  [[nodiscard]] std::string open(const Options& options, const Salvager* salvager = nullptr);
  void close();
  [[nodiscard]] StoreFolder folder() const { return StoreFolder(options_.path); }
  // Whether open() has dropped a write that the last process did not finish.
  [[nodiscard]] bool had_torn_write() const { return had_torn_write_; }
  // And later ones with it, as only a loss of power should make it do.
  [[nodiscard]] bool had_early_tear() const { return had_early_tear_; }
  [[nodiscard]] const Repairs& repairs() const { return repairs_; }
  // Whether this or an earlier process has made any, and not called note_repaired() since.
  [[nodiscard]] bool lacks_writes() const { return folder().lacks_writes(); }
  void note_repaired() const { folder().note_repaired(); }

  // Returns when the whole batch is in the log: handed to the operating system, which survives the
  // end of this process, or with `sync` on the disk, which survives a power failure. Empties the
  // batch.
  [[nodiscard]] std::string write(Batch& batch, bool sync);
  // Empties a scratch store whose values are useless, and deletes its files. After a failure the
  // store refuses everything until a later call succeeds.
  [[nodiscard]] std::string erase_all();
  // Returns when everything written before is on the disk. Writes go on meanwhile.
  [[nodiscard]] std::string sync();
  // Makes a checkpoint, so that a restart has less to read, if there is enough to be worth a file.
  [[nodiscard]] std::string shorten_log();
  // Tries to continue after a failure. Writes that were not known to be on disk are written again.
  // If this sets `forgets`, even when it fails, they may be lost, since the files were reopened as
  // after a crash. A scratch store is not reopened here, since it would be empty.
  [[nodiscard]] std::string resume(bool* forgets);
  // Why the files could not be opened again; empty while they are open.
  [[nodiscard]] std::string refusal() const;
  // Checks that the directory still exists: open files remain usable without it.
  [[nodiscard]] std::string look() const;
  // Why a sync or RocksDB has failed, if so: nothing more is stored for good until resume().
  // REQUIRES: not a scratch store.
  [[nodiscard]] std::string log_failure() const;

  // Reads one of the other records; `bytes` is empty if there is none.
  [[nodiscard]] std::string get(std::string_view name, std::string* bytes);
  // The names and contents of all records with RecordKey::kPassingPrefix.
  [[nodiscard]] std::string get_passing(std::vector<std::pair<std::string, std::string>>* records);
  // Those of the groups' logs that were put and not erased.
  [[nodiscard]] std::vector<GroupEntry> entries() const;
  // Reads the records of several keys at once. Sets `failure` for each that could not be read; a
  // missing record is empty.
  struct KeyRead {
    SlotIndex slot = 0;
    int db = 0;
    std::string_view name;
    std::string bytes;
    std::string failure;
  };
  void read_keys(std::span<KeyRead> keys);
  // Keys that are read together may fail together; this one does not fail for another.
  [[nodiscard]] KeyRead read_key(const RecordKey& key);
  // Calls visit(db, name, frame) for each key of the slot.
  using Visit = std::function<void(int db, std::string_view name, std::string_view frame)>;
  // Adds to `gone` the records of which nothing is left, and that still take space.
  [[nodiscard]] std::string read_slot(SlotIndex slot, const Visit& visit, uint64_t* gone = nullptr);
  // The same for another slot meanwhile. REQUIRES: called by a visit of read_slot().
  [[nodiscard]] std::string read_slot_within(SlotIndex slot, const Visit& visit, uint64_t* gone);
  // Frees the blocks that were kept for the next slots.
  void empty_cache();

  // Copies everything that was written before, with hard links if the file system supports them.
  // It calls `frozen` first, as soon as no later write can get into the copy.
  [[nodiscard]] std::string snapshot(const std::string& path,
                                     const std::function<void()>& frozen = {});
  // Compaction may delete any at any time.
  [[nodiscard]] std::vector<DataFile> data_files() const;
  [[nodiscard]] bool has_file(const DataFile& file) const;
  // Says what is wrong with the list of files, or with logs so short that they may stay for long.
  // What changes meanwhile may seem damaged once.
  [[nodiscard]] std::string verify_logs();
  // Says what is wrong with a data file. Reads no further once `stop` is set.
  [[nodiscard]] std::string verify_files(DataFile::Cache cache,
                                         const std::atomic<bool>& stop = false) const;
  // Whether a file may be damaged. If compaction has met that, resume() fails meanwhile: it would
  // have to close files that can still be read, and that may never open again.
  void set_suspect(bool is_suspect) { is_suspect_.store(is_suspect); }
  [[nodiscard]] bool is_suspect() const { return is_suspect_.load(); }
  // Replaces all files with those of an empty store that `fill` has written the keys to. Of the
  // other records, those are kept that this object has read or written, and so are the entries.
  // Reads go on meanwhile.
  // After a failure the store is the old one. Either may need resume().
  [[nodiscard]] std::string rewrite(const std::function<std::string(RocksStore&)>& fill);
  // Why that is bound to fail, as for lack of room.
  [[nodiscard]] std::string try_rewrite() const;
  // Rewrites all files, to drop deleted data from them.
  [[nodiscard]] std::string compact();
  // Makes a running compact() return soon and later ones do nothing. Callable from any thread.
  void end_compacting();

  // Limits the cache and the write buffers to the sizes in `options`, or to those that it was
  // opened with if they are smaller. Holds until the files are reopened.
  void shrink_to(const Options& options);

  // What they cover leaves the files as these are rewritten. Returns all known flushes.
  FlushMap raise_flushes(const FlushMap& more) { return fold_.raise_flushes(more); }
  FlushMap keep_flushes(std::span<const TokenRange> ranges, int db) {
    return fold_.keep_flushes(ranges, db);
  }

  // All are 0 while the files are being reopened, since this never waits.
  [[nodiscard]] Figures figures() const;

  // How often records could not be folded.
  [[nodiscard]] uint64_t refused_records() const { return fold_.refused(); }

 private:
  struct Files;
  [[nodiscard]] std::string open_empty();
  [[nodiscard]] std::string open_checked(const Salvager* salvager);
  [[nodiscard]] std::string open_or_salvage();
  [[nodiscard]] std::string open_intact();
  [[nodiscard]] std::string salvage_logs();
  [[nodiscard]] std::string open_files(bool salvages = false);
  [[nodiscard]] std::string begin_own_log(Files& files, uint64_t checkpoint, bool salvages);
  [[nodiscard]] std::string open_log(Files& files, bool salvages);
  [[nodiscard]] std::string write_durable(const Batch& batch, bool sync);
  // REQUIRES: mutex_ is held, and the files are open.
  [[nodiscard]] std::string fatal_failure() const;
  [[nodiscard]] std::string resume_files(bool* forgets);
  // REQUIRES: mutex_ is held exclusively.
  [[nodiscard]] std::string reopen();
  // Ends compaction, and checks the data files.
  [[nodiscard]] std::string finish_successor();
  [[nodiscard]] std::string yield_to(RocksStore& successor);
  [[nodiscard]] std::string salvage_files(const Salvager& salvager);
  [[nodiscard]] std::string copy_readable(const KeyCensus& census, RocksStore& to,
                                          const Salvager& salvager, Batch batch);
  [[nodiscard]] std::string read_key_by_key(const KeyCensus& census, SlotIndex slot,
                                            const Visit& visit, const Salvager& salvager);

  Options options_;
  bool had_torn_write_ = false;
  bool had_early_tear_ = false;
  bool was_opened_ = false;
  Repairs repairs_;
  std::atomic<bool> sync_failed_{false};  // Of a log that may still be needed.
  std::atomic<bool> is_suspect_{false};
  std::atomic<bool> has_bad_log_{false};  // As verify_logs() has found last.
  RecordFold fold_;
  std::mutex turnstile_;  // Before mutex_, which would let new readers pass a rewrite for ever.
  mutable std::shared_mutex mutex_;  // Held exclusively while files_ changes.
  std::unique_ptr<Files> files_;     // Null if they could not be reopened,
  std::string refusal_;              // and why.

  std::mutex others_mutex_;
  // For rewrite(), since damage may hit them, too. Not in a scratch store.
  std::map<std::string, std::string, std::less<>> others_;
};

}  // namespace dyno
