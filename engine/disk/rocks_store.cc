// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_store.h"

#include <rocksdb/cache.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdarg>
#include <filesystem>
#include <mutex>
#include <shared_mutex>
#include <system_error>
#include <utility>

#include "engine/disk/store_damage.h"
#include "engine/replica/delta_fold.h"

namespace dyno {
namespace {

constexpr size_t kKeyHeadBytes = 3;
constexpr double kFilterBitsPerKey = 10;
constexpr double kGatheredFilterShare = 0.02;
// Size of a block, which is read, checked and unpacked as a whole for a single value. A scratch
// store has smaller ones, since its values are read one by one.
constexpr size_t kBlockBytes = size_t{16} << 10;
constexpr size_t kScratchBlockBytes = size_t{4} << 10;
// Number of files from gathered writes that triggers a compaction.
constexpr int kFilesToCompact = 8;
constexpr std::string_view kOtherPrefix = "\xff\xff";
static_assert(kSlotCount <= 0xffff, "no slot shares a prefix with other records");

std::string_view view(const rocksdb::Slice& slice) {
  return {slice.data(), slice.size()};
}
rocksdb::Slice slice(std::string_view bytes) {
  return {bytes.data(), bytes.size()};
}

void append_slot(SlotIndex slot, std::string* key) {
  key->push_back(static_cast<char>(slot >> 8));
  key->push_back(static_cast<char>(slot & 0xff));
}

std::string key_of(SlotIndex slot, int db, std::string_view name) {
  std::string key;
  key.reserve(kKeyHeadBytes + name.size());
  append_slot(slot, &key);
  key.push_back(static_cast<char>(db));
  return key.append(name);
}
std::string other_key(std::string_view name) {
  return std::string(kOtherPrefix).append(name);
}

bool is_other(std::string_view key) {
  return key.starts_with(kOtherPrefix) || key.size() < kKeyHeadBytes;
}

FoldBounds bounds_of(const RocksStore::Bounds& bounds, std::string_view key) {
  FoldBounds fold;
  fold.horizon = bounds.horizon.load(std::memory_order_relaxed);
  auto db = static_cast<size_t>(key[2]) % kDatabaseCount;
  fold.flushed = bounds.flushed[db].load(std::memory_order_relaxed);
  return fold;
}

class FoldOperator final : public rocksdb::MergeOperator {
 public:
  explicit FoldOperator(RocksStore::Bounds& bounds) : bounds_(bounds) {}

  bool FullMergeV2(const MergeOperationInput& in, MergeOperationOutput* out) const override {
    std::vector<std::string_view> frames;
    if (in.existing_value != nullptr && !in.existing_value->empty()) {
      frames.push_back(view(*in.existing_value));
    }
    for (const rocksdb::Slice& operand : in.operand_list) {
      if (!operand.empty()) frames.push_back(view(operand));
    }
    return fold_all(view(in.key), frames, true, &out->new_value);
  }
  bool PartialMergeMulti(const rocksdb::Slice& key, const std::deque<rocksdb::Slice>& operands,
                         std::string* out, rocksdb::Logger*) const override {
    std::vector<std::string_view> frames;
    for (const rocksdb::Slice& operand : operands) {
      if (!operand.empty()) frames.push_back(view(operand));
    }
    return fold_all(view(key), frames, false, out);
  }
  const char* Name() const override { return "dyno.fold.1"; }

 private:
  bool fold_all(std::string_view key, const std::vector<std::string_view>& frames, bool is_all,
                std::string* out) const {
    out->clear();
    if (is_other(key)) return false;
    FoldBounds bounds = bounds_of(bounds_, key);
    bounds.is_all = is_all;
    if (fold(frames, bounds, out).empty()) return true;
    bounds_.refused.fetch_add(1, std::memory_order_relaxed);
    return false;
  }

  RocksStore::Bounds& bounds_;
};

// RocksDB would write its info log to the same disk, and some builds abort the process if that is
// full.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

// Compaction yields to work that clients wait for, but only moderately: next to other busy
// processes, threads of the lowest priority get almost no time, and in the end writes wait for
// them.
class Yielding final : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    constexpr int kNice = 5;
    // On Linux, this applies only to the calling thread.
    static thread_local const int result = setpriority(PRIO_PROCESS, 0, kNice);
    (void)result;
  }
};

// Drops records that hold nothing worth keeping. RocksDB folds operands before it calls the filter,
// but also calls it for values without new operands, whose tombstones may have become obsolete.
class ForgottenFilter final : public rocksdb::CompactionFilter {
 public:
  explicit ForgottenFilter(const RocksStore::Bounds& bounds) : bounds_(bounds) {}

  Decision FilterV2(int, const rocksdb::Slice& key, ValueType type, const rocksdb::Slice& value,
                    std::string* changed, std::string*) const override {
    if (type != ValueType::kValue || is_other(view(key))) return Decision::kKeep;
    if (value.empty()) return Decision::kRemove;
    FoldBounds bounds = bounds_of(bounds_, view(key));
    bounds.is_all = true;
    std::string_view frame = view(value);
    if (!fold({&frame, 1}, bounds, changed).empty()) return Decision::kKeep;
    if (changed->empty()) return Decision::kRemove;
    return *changed == frame ? Decision::kKeep : Decision::kChangeValue;
  }
  const char* Name() const override { return "dyno.forgotten.1"; }

 private:
  const RocksStore::Bounds& bounds_;
};

// Gives a large record a block of its own, so that reading its neighbours does not read it.
class LargeApart final : public rocksdb::FlushBlockPolicy {
 public:
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const size_t bytes = key.size() + value.size();
    const bool cuts = bytes_ >= kBlockBytes || (bytes_ != 0 && bytes >= kBlockBytes);
    bytes_ = cuts ? bytes : bytes_ + bytes;
    return cuts;
  }

 private:
  size_t bytes_ = 0;  // Size of the block being written.
};
class LargeApartFactory final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "dyno.large_apart.1"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions&,
                                                 const rocksdb::BlockBuilder&) const override {
    return new LargeApart();
  }
};

constexpr std::string_view kIsShut = "the files are not open";

std::string text(const rocksdb::Status& status) {
  return status.ok() ? std::string() : status.ToString();
}

// Syncs the logs of a process that was killed, which may be only in the system's cache. RocksDB
// reads them but syncs only logs that it writes itself, so a power failure could lose them while
// keeping later writes that were synced.
std::string sync_logs(rocksdb::FileSystem& files, const std::string& path) {
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(path, error)) {
    if (each.path().extension() != ".log") continue;
    std::unique_ptr<rocksdb::FSWritableFile> log;
    rocksdb::IOStatus status = files.ReopenWritableFile(each.path().string(), {}, &log, nullptr);
    if (status.ok()) status = log->Fsync({}, nullptr);
    if (!status.ok()) return text(status);
  }
  return error ? error.message() : std::string();
}

// Tests whether the disk accepts writes, as opening the files requires. Returns the reason if not.
std::string try_disk(rocksdb::FileSystem& files, const std::string& folder) {
  constexpr size_t kBytes = size_t{64} << 10;
  const std::string path = folder + "/trial";
  std::unique_ptr<rocksdb::FSWritableFile> file;
  rocksdb::IOStatus status = files.NewWritableFile(path, {}, &file, nullptr);
  if (status.ok()) status = file->Append(std::string(kBytes, '\0'), {}, nullptr);
  if (status.ok()) status = file->Fsync({}, nullptr);
  file.reset();
  files.DeleteFile(path, {}, nullptr).PermitUncheckedError();
  return text(status);
}

// Why a directory cannot be used.
std::string refusal(const rocksdb::Status& status) {
  bool is_taken = status.IsIOError() && status.ToString().find("lock") != std::string::npos;
  return is_taken ? "another process has it (" + status.ToString() + ")" : text(status);
}

}  // namespace

struct RocksStore::Batch::Rep {
  rocksdb::WriteBatch batch;
};

RocksStore::Batch::Batch() : rep_(std::make_unique<Rep>()) {}
RocksStore::Batch::~Batch() = default;

void RocksStore::Batch::merge(SlotIndex slot, int db, std::string_view name,
                              std::string_view frame) {
  // The head alone needs no allocation.
  const std::string head = key_of(slot, db, {});
  const rocksdb::Slice key[] = {head, slice(name)};
  const rocksdb::Slice value = slice(frame);
  // A batch in memory cannot fail.
  rep_->batch.Merge(rocksdb::SliceParts(key, 2), rocksdb::SliceParts(&value, 1))
      .PermitUncheckedError();
}
void RocksStore::Batch::put(std::string_view name, std::string_view bytes) {
  rep_->batch.Put(other_key(name), slice(bytes)).PermitUncheckedError();
}
void RocksStore::Batch::put_value(SlotIndex slot, int db, std::string_view name,
                                  std::string_view bytes) {
  rep_->batch.Put(key_of(slot, db, name), slice(bytes)).PermitUncheckedError();
}
void RocksStore::Batch::erase(SlotIndex slot, int db, std::string_view name) {
  rep_->batch.Delete(key_of(slot, db, name)).PermitUncheckedError();
}
void RocksStore::Batch::erase(std::string_view name) {
  rep_->batch.Delete(other_key(name)).PermitUncheckedError();
}
size_t RocksStore::Batch::byte_count() const {
  return rep_->batch.GetDataSize();
}
void RocksStore::Batch::clear() {
  rep_->batch.Clear();
}

struct RocksStore::Rep {
  explicit Rep(Bounds& bounds) : filter(bounds) {}

  // Held exclusively while `db` changes. `db` is null if the files could not be reopened.
  mutable std::shared_mutex mutex;
  ForgottenFilter filter;
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb::Cache> cache;
  std::shared_ptr<rocksdb::Statistics> statistics;
  std::unique_ptr<rocksdb::DB> db;
};

RocksStore::RocksStore()
    : bounds_(std::make_unique<Bounds>()), rep_(std::make_unique<Rep>(*bounds_)) {}
RocksStore::~RocksStore() {
  close();
}

std::string RocksStore::open(const Options& options) {
  options_ = options;
  std::error_code error;
  std::filesystem::create_directories(options.path, error);
  if (error) return "it cannot be made: " + error.message();
  if (options.is_scratch) {
    std::string why = refusal(rocksdb::DestroyDB(options.path, rocksdb::Options()));
    return why.empty() ? open_files() : why;
  }
  std::string why = find_store_damage(options.path, LogPart::kLastBlock);
  if (why.empty()) why = open_files();
  if (!why.empty()) return why;
  note_opened(options.path);
  return {};
}

std::string RocksStore::open_files() {
  const Options& options = options_;
  rocksdb::Options db;
  db.create_if_missing = true;
  if (options.is_scratch) {
    db.avoid_flush_during_shutdown = true;
    // Most reads are for values that left memory long ago, and so are not among the latest writes.
    db.memtable_whole_key_filtering = true;
    db.memtable_prefix_bloom_size_ratio = kGatheredFilterShare;
    // Only values that exist are read, so the last file to look at always has them.
    db.optimize_filters_for_hits = true;
  } else {
    db.merge_operator = std::make_shared<FoldOperator>(*bounds_);
    db.compaction_filter = &rep_->filter;
  }
  // The default would silently stop at the first damaged record, wherever it is.
  db.wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  db.track_and_verify_wals_in_manifest = true;
  db.paranoid_checks = true;
  db.write_buffer_size = options.buffer_bytes;
  db.max_write_buffer_number = 3;
  // After a crash, the log must be read before clients are served. So it is kept short, and its
  // contents stay in memory instead of being written to a file first.
  db.max_total_wal_size = 2 * options.buffer_bytes;
  db.avoid_flush_during_recovery = true;
  db.level0_file_num_compaction_trigger = kFilesToCompact;
  db.max_background_jobs = 2;
  // A single thread writes in sorted order, so the place of a slot's last record is a good hint for
  // the next one.
  db.allow_concurrent_memtable_write = false;
  db.memtable_insert_with_hint_prefix_extractor.reset(
      rocksdb::NewFixedPrefixTransform(sizeof(SlotIndex)));
  db.bytes_per_sync = size_t{1} << 20;
  db.compression = rocksdb::kLZ4Compression;
  db.level_compaction_dynamic_level_bytes = true;
  db.info_log = std::make_shared<NoLog>();
  db.statistics = rep_->statistics = rocksdb::CreateDBStatistics();
  rep_->statistics->set_stats_level(rocksdb::StatsLevel::kExceptDetailedTimers);
  rep_->cache = rocksdb::NewLRUCache(options.cache_bytes);
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rep_->cache;
  table.block_size = options.is_scratch ? kScratchBlockBytes : kBlockBytes;
  table.format_version = 5;
  if (!options.is_scratch) {
    // The index can say that a slot has no records, without reading the next block, which may hold
    // a whole large collection.
    table.index_type = rocksdb::BlockBasedTableOptions::kBinarySearchWithFirstKey;
    table.index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
    table.flush_block_policy_factory = std::make_shared<LargeApartFactory>();
  }
  // Lets a read skip the files that do not have the key.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  db.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  if (options.files != nullptr) {
    rep_->env = rocksdb::NewCompositeEnv(options.files);
    db.env = rep_->env.get();
  }
  db.listeners.push_back(std::make_shared<Yielding>());
  if (!options.is_scratch) {
    std::string why = sync_logs(*db.env->GetFileSystem(), options.path);
    if (!why.empty()) return why;
  }
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(db, options.path, &opened);
  rep_->db.reset(opened);
  std::string damage;
  if (status.IsCorruption()) damage = find_store_damage(options.path, LogPart::kAll);
  return damage.empty() ? refusal(status) : damage;
}

void RocksStore::close() {
  std::unique_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return;
  rep_->db->Close().PermitUncheckedError();
  rep_->db.reset();
}

std::string RocksStore::write(Batch& batch, bool sync) {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  rocksdb::WriteOptions options;
  options.sync = sync;
  options.disableWAL = options_.is_scratch;
  return text(rep_->db->Write(options, &batch.rep_->batch));
}

// Starts with new files: if all records were just deleted, the old files would keep holding them.
std::string RocksStore::erase_all() {
  std::unique_lock lock(rep_->mutex);
  if (rep_->db != nullptr) rep_->db->Close().PermitUncheckedError();
  rep_->db.reset();
  std::string why = text(rocksdb::DestroyDB(options_.path, rocksdb::Options()));
  return why.empty() ? open_files() : why;
}

std::string RocksStore::sync() {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  return text(rep_->db->SyncWAL());
}

std::string RocksStore::shorten_log() {
  constexpr uint64_t kWorthBytes = 256 << 10;
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  uint64_t bytes = 0;
  rep_->db->GetIntProperty(rocksdb::DB::Properties::kCurSizeActiveMemTable, &bytes);
  if (bytes < kWorthBytes) return {};
  return text(rep_->db->Flush(rocksdb::FlushOptions()));
}

std::string RocksStore::resume(bool* forgets) {
  *forgets = false;
  {
    std::shared_lock lock(rep_->mutex);
    rocksdb::Status status;
    if (rep_->db != nullptr) status = rep_->db->Resume();
    if (rep_->db != nullptr && status.ok()) return {};
    if (options_.is_scratch) return text(status);
    // Other threads still read, so the files are not closed unless they can be reopened.
    std::string why;
    if (rep_->db != nullptr) why = try_disk(*rep_->db->GetFileSystem(), options_.path);
    if (!why.empty()) return why;
  }
  // RocksDB recovers from some failures only by being reopened.
  *forgets = true;
  std::unique_lock lock(rep_->mutex);
  if (rep_->db != nullptr) rep_->db->Close().PermitUncheckedError();
  rep_->db.reset();
  return open_files();
}

std::string RocksStore::look() const {
  std::error_code error;
  if (std::filesystem::exists(options_.path + "/CURRENT", error)) return {};
  return options_.path + " is gone";
}

std::string RocksStore::get(std::string_view name, std::string* bytes) {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  bytes->clear();
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  rocksdb::Status status = rep_->db->Get(options, other_key(name), bytes);
  return status.IsNotFound() ? std::string() : text(status);
}

void RocksStore::read_keys(std::span<KeyRead> keys) {
  std::shared_lock lock(rep_->mutex);
  std::vector<std::string> names;
  std::vector<rocksdb::Slice> slices;
  names.reserve(keys.size());
  for (const KeyRead& key : keys) {
    names.push_back(key_of(key.slot, key.db, key.name));
    slices.emplace_back(names.back());
  }
  if (rep_->db == nullptr) {
    for (KeyRead& key : keys) key.failure = kIsShut;
    return;
  }
  // No caching: the values stay in memory anyway, and their neighbours are no likelier than others
  // to be read next.
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  std::vector<rocksdb::PinnableSlice> values(keys.size());
  std::vector<rocksdb::Status> statuses(keys.size());
  rep_->db->MultiGet(options, rep_->db->DefaultColumnFamily(), keys.size(), slices.data(),
                     values.data(), statuses.data());
  for (size_t i = 0; i < keys.size(); ++i) {
    keys[i].bytes.assign(statuses[i].ok() ? view(values[i]) : std::string_view());
    if (!statuses[i].IsNotFound()) keys[i].failure = text(statuses[i]);
  }
}

std::string RocksStore::read_slot(SlotIndex slot, const Visit& visit) {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  std::string begin;
  append_slot(slot, &begin);
  std::string end;
  append_slot(static_cast<SlotIndex>(slot + 1), &end);
  rocksdb::Slice upper(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &upper;
  options.fill_cache = false;
  std::unique_ptr<rocksdb::Iterator> each(rep_->db->NewIterator(options));
  for (each->Seek(begin); each->Valid(); each->Next()) {
    std::string_view key = view(each->key());
    if (each->value().empty()) continue;
    visit(static_cast<unsigned char>(key[2]), key.substr(kKeyHeadBytes), view(each->value()));
  }
  return text(each->status());
}

std::string RocksStore::erase_slot(SlotIndex slot, Batch* batch) {
  return read_slot(
      slot, [&](int db, std::string_view name, std::string_view) { batch->erase(slot, db, name); });
}

std::string RocksStore::snapshot(const std::string& path) {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(rep_->db.get(), &made);
  std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  return text(status.ok() ? checkpoint->CreateCheckpoint(path) : status);
}

std::string RocksStore::compact() {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return std::string(kIsShut);
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  // The first pass folds dead records to empty ones, the second one drops those.
  rocksdb::Status status = rep_->db->CompactRange(options, nullptr, nullptr);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  return text(status.ok() ? rep_->db->CompactRange(options, nullptr, nullptr) : status);
}

void RocksStore::end_compacting() {
  std::shared_lock lock(rep_->mutex);
  if (rep_->db == nullptr) return;
  rep_->db->DisableManualCompaction();
}

Stamp RocksStore::set_flushed(int db, Stamp stamp) {
  return raise(bounds_->flushed[static_cast<size_t>(db)], stamp);
}

RocksStore::Figures RocksStore::figures() const {
  std::shared_lock lock(rep_->mutex, std::try_to_lock);
  if (!lock || rep_->db == nullptr) return {};
  auto number = [this](const rocksdb::Slice& name) {
    uint64_t value = 0;
    return rep_->db->GetIntProperty(name, &value) ? value : 0;
  };
  Figures figures;
  figures.disk_bytes = number(rocksdb::DB::Properties::kTotalSstFilesSize);
  figures.memory_bytes = number(rocksdb::DB::Properties::kCurSizeAllMemTables) +
                         number(rocksdb::DB::Properties::kEstimateTableReadersMem) +
                         rep_->cache->GetUsage();
  figures.keys_estimate = number(rocksdb::DB::Properties::kEstimateNumKeys);
  figures.compaction_debt_bytes = number(rocksdb::DB::Properties::kEstimatePendingCompactionBytes);
  figures.is_delayed = number(rocksdb::DB::Properties::kActualDelayedWriteRate) != 0 ||
                       number(rocksdb::DB::Properties::kIsWriteStopped) != 0;
  figures.cache_hits = rep_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
  figures.cache_misses = rep_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  return figures;
}

}  // namespace dyno
