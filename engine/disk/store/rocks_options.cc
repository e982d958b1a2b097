// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_options.h"

#include <rocksdb/cache.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/merge_operator.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdarg>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno {
namespace {

constexpr double kFilterBitsPerKey = 10;
constexpr double kSharpFilterBitsPerKey = 24;
constexpr double kGatheredFilterShare = 0.02;
// Size of a block, which is read, checked and unpacked as a whole for a single value. A scratch
// store has smaller ones, since its values are read one by one.
constexpr size_t kBlockBytes = size_t{16} << 10;
constexpr size_t kScratchBlockBytes = size_t{4} << 10;
// The index has the keys on both sides of each cut, in memory. So only a larger block ends at a
// long key: otherwise the record of an eviction would take more memory than the key did.
constexpr size_t kBlockPerKey = 64;
constexpr size_t kBlockBytesMax = size_t{4} << 20;
// Number of files from gathered writes that triggers a compaction. Each compaction rewrites the
// whole next level, so a durable store, which is written far more often than read, waits longer.
constexpr int kFilesToCompact = 24;
constexpr int kScratchFilesToCompact = 8;
constexpr uint64_t kLevelBytesMin = uint64_t{32} << 20;
// The compaction of a large collection takes seconds, in which the store of pages would stop taking
// writes if it had to wait for the same thread. So each has one, and a third is for a compact(),
// which may run beside the ordinary compaction of its store.
constexpr int kCompactingThreads = 3;

class FoldOperator final : public rocksdb::MergeOperator {
 public:
  explicit FoldOperator(RecordFold& fold) : fold_(fold) {}

  bool FullMergeV2(const MergeOperationInput& in, MergeOperationOutput* out) const override {
    std::vector<std::string_view> entries;
    entries.reserve(in.operand_list.size() + 1);
    if (in.existing_value != nullptr) entries.push_back(in.existing_value->ToStringView());
    for (const rocksdb::Slice& each : in.operand_list) entries.push_back(each.ToStringView());
    return fold_.fold(in.key.ToStringView(), entries, true, &out->new_value);
  }
  bool PartialMergeMulti(const rocksdb::Slice& key, const std::deque<rocksdb::Slice>& operands,
                         std::string* out, rocksdb::Logger*) const override {
    std::vector<std::string_view> entries;
    entries.reserve(operands.size());
    for (const rocksdb::Slice& each : operands) entries.push_back(each.ToStringView());
    return fold_.fold(key.ToStringView(), entries, false, out);
  }
  const char* Name() const override { return "dyno.fold.1"; }

 private:
  RecordFold& fold_;
};

// Drops what was flushed from records that have no new entries, and so are not folded otherwise.
class FlushFilter final : public rocksdb::CompactionFilter {
 public:
  explicit FlushFilter(RecordFold& fold) : fold_(fold) {}

  Decision FilterV2(int, const rocksdb::Slice& key, ValueType type, const rocksdb::Slice& value,
                    std::string* changed, std::string*) const override {
    if (type != ValueType::kValue) return Decision::kKeep;
    if (value.empty()) return Decision::kRemove;
    if (!fold_.drop_flushed(key.ToStringView(), value.ToStringView(), changed))
      return Decision::kKeep;
    return changed->empty() ? Decision::kRemove : Decision::kChangeValue;
  }
  const char* Name() const override { return "dyno.flush.1"; }

 private:
  RecordFold& fold_;
};
class FlushFilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit FlushFilterFactory(RecordFold& fold) : fold_(fold) {}

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    return std::make_unique<FlushFilter>(fold_);
  }
  const char* Name() const override { return "dyno.flush.1"; }

 private:
  RecordFold& fold_;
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

class CompactionNotes final : public rocksdb::EventListener {
 public:
  explicit CompactionNotes(std::function<void(bool)> note) : note_(std::move(note)) {}

  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override { note_(true); }
  void OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    note_(false);
  }

 private:
  std::function<void(bool)> note_;
};

// After any failure to write but a full disk, RocksDB wants to be opened again. A scratch store has
// no log, and would lose its latest records. So it resumes instead, which writes new files.
// A compaction that finds no space must stop it as well: RocksDB would repeat that without end, and
// wait for its end when it resumes.
class Resumable final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override {
    if (!error->IsIOError() || error->severity() > rocksdb::Status::kFatalError) return;
    *error = rocksdb::Status(*error, rocksdb::Status::kHardError);
  }
};

// Gives a large record a block of its own, so that reading its neighbours does not read it. The
// records that are not of keys begin a block, too: a store cannot be salvaged without them.
class LargeApart final : public rocksdb::FlushBlockPolicy {
 public:
  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const size_t bytes = key.size() + value.size();
    const bool is_other = RecordKey::read(key.ToStringView()).slot == RecordKey::kOther;
    const bool begins_others = is_other && !std::exchange(has_others_, true);
    const size_t key_bytes = std::max(std::exchange(last_key_bytes_, key.size()), key.size());
    const size_t full_bytes = std::clamp(kBlockPerKey * key_bytes, kBlockBytes, kBlockBytesMax);
    const bool cuts = bytes_ != 0 && (std::max(bytes_, bytes) >= full_bytes || begins_others);
    bytes_ = cuts ? bytes : bytes_ + bytes;
    return cuts;
  }

 private:
  size_t bytes_ = 0;  // Size of the block being written.
  size_t last_key_bytes_ = 0;
  bool has_others_ = false;
};
class LargeApartFactory final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "dyno.large_apart.1"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions&,
                                                 const rocksdb::BlockBuilder&) const override {
    return new LargeApart();
  }
};

void set_up_scratch(rocksdb::Options* db, rocksdb::BlockBasedTableOptions* table) {
  db->level0_file_num_compaction_trigger = kScratchFilesToCompact;
  // Each time, these files are merged with all of the next level, which should not dwarf them.
  db->max_bytes_for_level_base = std::clamp<uint64_t>(
      kScratchFilesToCompact * db->write_buffer_size, kLevelBytesMin, db->max_bytes_for_level_base);
  // Writes that are slowed down sleep on when the compaction fails, ever longer. Those that are
  // stopped get its error.
  db->level0_slowdown_writes_trigger = db->level0_stop_writes_trigger;
  db->soft_pending_compaction_bytes_limit = db->hard_pending_compaction_bytes_limit;
  db->avoid_flush_during_shutdown = true;
  db->listeners.push_back(std::make_shared<Resumable>());
  // Most reads are for values that left memory long ago, and so are not among the latest writes.
  db->memtable_whole_key_filtering = true;
  db->memtable_prefix_bloom_size_ratio = kGatheredFilterShare;
  // The place of a slot's last record is a good hint for the next one.
  db->memtable_insert_with_hint_prefix_extractor.reset(
      rocksdb::NewFixedPrefixTransform(sizeof(SlotIndex)));
  // Only values that exist are read, so the last file to look at always has them.
  db->optimize_filters_for_hits = true;
  table->block_size = kScratchBlockBytes;
}

void set_up_durable(RecordFold& fold, rocksdb::Options* db,
                    rocksdb::BlockBasedTableOptions* table) {
  db->merge_operator = std::make_shared<FoldOperator>(fold);
  db->compaction_filter_factory = std::make_shared<FlushFilterFactory>(fold);
  db->level0_file_num_compaction_trigger = kFilesToCompact;
  db->level0_slowdown_writes_trigger = 2 * kFilesToCompact;
  db->level0_stop_writes_trigger = 3 * kFilesToCompact;
  db->env->IncBackgroundThreadsIfNeeded(kCompactingThreads, rocksdb::Env::LOW);
  db->file_checksum_gen_factory = DataFile::checksum_factory();
  // These three are for the log of an old journal (rocks_old_journal.h).
  // The default would silently stop at the first damaged record, wherever it is.
  db->wal_recovery_mode = rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  db->track_and_verify_wals_in_manifest = true;
  db->avoid_flush_during_recovery = true;
  table->block_size = kBlockBytes;
  // The index can say that a slot has no records, without reading the next block, which may hold a
  // whole large collection.
  table->index_type = rocksdb::BlockBasedTableOptions::kBinarySearchWithFirstKey;
  table->index_shortening = rocksdb::BlockBasedTableOptions::IndexShorteningMode::kNoShortening;
  table->flush_block_policy_factory = std::make_shared<LargeApartFactory>();
}

}  // namespace

rocksdb::Options record_options(const RocksStore::Options& options, RecordFold& fold) {
  rocksdb::Options db;
  db.create_if_missing = true;
  db.paranoid_checks = true;
  db.write_buffer_size = options.buffer_bytes;
  db.max_write_buffer_number = kBuffersMax;
  db.max_background_jobs = 2;
  db.disable_auto_compactions = options.salvages_files;
  db.max_manifest_file_size = options.list_bytes_max;
  db.allow_concurrent_memtable_write = false;
  db.bytes_per_sync = size_t{1} << 20;
  db.compression = rocksdb::kLZ4Compression;
  db.level_compaction_dynamic_level_bytes = true;
  db.info_log = std::make_shared<NoLog>();
  db.listeners.push_back(std::make_shared<Yielding>());
  if (options.note_compaction) {
    db.listeners.push_back(std::make_shared<CompactionNotes>(options.note_compaction));
  }
  db.statistics = rocksdb::CreateDBStatistics();
  db.statistics->set_stats_level(rocksdb::StatsLevel::kExceptHistogramOrTimers);
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(options.cache_bytes);
  table.format_version = 5;
  // Lets a read skip the files that do not have the key.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kFilterBitsPerKey));
  options.is_scratch ? set_up_scratch(&db, &table) : set_up_durable(fold, &db, &table);
  db.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return db;
}

void sharpen_filter(rocksdb::Options* db) {
  auto table = *db->table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(kSharpFilterBitsPerKey));
  db->table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

void pass_over_log_damage(rocksdb::Options* db) {
  db->wal_recovery_mode = rocksdb::WALRecoveryMode::kSkipAnyCorruptedRecords;
  db->track_and_verify_wals_in_manifest = false;
  db->avoid_flush_during_recovery = false;
}

}  // namespace dyno
