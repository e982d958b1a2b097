// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/store/rocks_store.h"

#include <rocksdb/snapshot.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <thread>
#include <utility>
#include <vector>

#include "engine/disk/store/restore_detector.h"
#include "engine/disk/store/rocks_disk_trial.h"
#include "engine/disk/store/rocks_options.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/rocks_store_files.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// What opening the files again makes: a log, lists of files, and options under two names.
constexpr int kOpeningFiles = 8;

// Values stay in memory once they are read, and their neighbours are no likelier than others to be
// read next.
rocksdb::ReadOptions uncached(const rocksdb::Snapshot* snapshot) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  options.fill_cache = false;
  return options;
}

// Applies changes of one key to the bytes of its record.
std::string apply(RecordFold& fold, std::span<const Change> changes, std::string* bytes) {
  if (changes.empty()) return {};
  std::vector<Change> all{{changes.front().key, *bytes, true}};
  all.insert(all.end(), changes.begin(), changes.end());
  std::string room;
  const std::optional<Change> joined = fold.join(all, &room);
  if (!joined) return text(not_folded());
  *bytes = joined->bytes.data() == room.data() ? std::move(room) : std::string(joined->bytes);
  return {};
}

// Drops the changes that the records have in a snapshot, which was taken after they were found.
std::string drop_checkpointed(const RocksCheckpoints& checkpoints,
                              const rocksdb::Snapshot* snapshot, Checkpointer::Recent* recent) {
  if (recent->changes.empty()) return {};
  uint64_t end = 0;
  std::string why = checkpoints.read_end(snapshot, &end);
  if (why.empty()) recent->keep_from(end);
  return why;
}

}  // namespace

RocksStore::RocksStore() = default;
RocksStore::~RocksStore() {
  close();
}

void RocksStore::shrink_to(const Options& options) {
  const std::shared_lock lock(mutex_);
  if (files_ == nullptr || files_->checkpointer == nullptr) return;
  files_->cache->SetCapacity(std::min(options.cache_bytes, options_.cache_bytes));
  files_->checkpointer->set_buffer_bytes(std::min(options.buffer_bytes, options_.buffer_bytes));
}

void RocksStore::empty_cache() {
  const std::shared_lock lock(mutex_);
  if (files_ != nullptr) files_->cache->EraseUnRefEntries();
}

void RocksStore::close() {
  std::unique_lock lock(mutex_);
  files_.reset();
}

std::string RocksStore::write(Batch& batch, bool sync) {
  const Batch taken = std::exchange(batch, {});
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  if (!options_.is_scratch) return write_durable(taken, sync);
  DYNO_CHECK(taken.has_only_changes());
  rocksdb::WriteBatch records(taken.byte_count());
  std::string_view rest = taken.changes();
  while (const std::optional<Change> change = Change::take(&rest)) {
    // A batch in memory cannot fail.
    (change->bytes.empty() ? records.Delete(change->key) : records.Put(change->key, change->bytes))
        .PermitUncheckedError();
  }
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  // A writer that waits inside RocksDB 7 keeps out the recovery from a full disk that it waits for.
  options.no_slowdown = true;
  for (;;) {
    const rocksdb::Status status = files_->db->Write(options, &records);
    if (!status.IsIncomplete()) return text(status);
    // It forgets a compaction that has failed. A suggestion that covers no key reminds it.
    const rocksdb::Slice none;
    files_->db->SuggestCompactRange(files_->families.front().get(), &none, &none)
        .PermitUncheckedError();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

std::string RocksStore::write_durable(const Batch& batch, bool sync) {
  std::string why = files_->failure->reason();
  if (why.empty()) why = files_->checkpointer->write(batch, sync);
  if (!why.empty()) return why;
  const std::lock_guard lock(others_mutex_);
  batch.for_each_other([this](std::string_view name, std::string_view bytes) {
    auto other = others_.find(name);
    if (other == others_.end()) other = others_.emplace(name, "").first;
    other->second = bytes;
    if (bytes.empty() && name.starts_with(RecordKey::kPassingPrefix)) others_.erase(other);
  });
  return {};
}

// Starts with new files: if all records were just deleted, the old files would keep holding them.
std::string RocksStore::erase_all() {
  std::unique_lock lock(mutex_);
  files_.reset();
  return open_empty();
}

std::string RocksStore::sync() {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  return files_->checkpointer->sync();
}

std::string RocksStore::shorten_log() {
  constexpr uint64_t kWorthwhileBytes = 256 << 10;
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  // The entries are written again.
  const Checkpointer::Figures now = files_->checkpointer->figures();
  const bool is_worthwhile = now.log_bytes >= kWorthwhileBytes + 2 * now.entry_bytes;
  return is_worthwhile ? files_->checkpointer->checkpoint() : "";
}

std::string RocksStore::resume(bool* forgets) {
  *forgets = false;
  if (is_suspect() && log_failure().starts_with(kCorruption)) return log_failure();
  if (std::string why = resume_files(forgets); !why.empty()) return why;
  // After a failed sync, Linux shows bytes of the log that it will never write.
  if (options_.is_scratch || !sync_failed_.exchange(false)) return {};
  const std::shared_lock lock(mutex_);
  std::string why = files_ == nullptr ? std::string(kIsShut) : files_->checkpointer->checkpoint();
  if (!why.empty()) sync_failed_.store(true);
  return why;
}

std::string RocksStore::resume_files(bool* forgets) {
  {
    std::shared_lock lock(mutex_);
    if (options_.is_scratch) {
      if (files_ == nullptr) return {};
      // RocksDB 7 may wait for ever if it fails again while it resumes.
      uint64_t bytes = 0;
      (void)files_->db->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &bytes);
      std::string why = try_disk(*files_->db->GetFileSystem(), options_.path, 1);
      if (why.empty()) why = try_room(*files_->db->GetFileSystem(), options_.path, bytes);
      return why.empty() ? text(files_->db->Resume()) : why;
    }
    if (files_ != nullptr) {
      // Other threads still read, so the files are not closed unless they can be reopened. And a
      // full disk may have room for one more record at the end of the log.
      std::string why = try_disk(*files_->db->GetFileSystem(), options_.path, kOpeningFiles);
      if (!why.empty()) return why;
      if (fatal_failure().empty() && files_->db->Resume().ok())
        return files_->checkpointer->resume();
    }
  }
  // The log and RocksDB recover from some failures only by being reopened.
  *forgets = true;
  std::unique_lock lock(mutex_);
  return reopen();
}

std::string RocksStore::refusal() const {
  const std::shared_lock lock(mutex_);
  return refusal_;
}

std::string RocksStore::look() const {
  return folder().has_store() ? "" : options_.path + " is gone";
}

std::string RocksStore::log_failure() const {
  const std::shared_lock lock(mutex_);
  return files_ == nullptr ? std::string(kIsShut) : fatal_failure();
}

std::string RocksStore::fatal_failure() const {
  const std::string why = files_->failure->reason();
  return why.empty() ? files_->checkpointer->log_failure() : why;
}

std::vector<GroupEntry> RocksStore::entries() const {
  const std::shared_lock lock(mutex_);
  return files_ == nullptr ? std::vector<GroupEntry>() : files_->checkpointer->entries();
}

std::string RocksStore::get(std::string_view name, std::string* bytes) {
  KeyRead read = read_key(RecordKey::other(name));
  *bytes = std::move(read.bytes);
  if (options_.is_scratch || !read.failure.empty()) return read.failure;
  const std::lock_guard lock(others_mutex_);
  others_.try_emplace(std::string(name), *bytes);
  return {};
}

std::string RocksStore::get_passing(std::vector<std::pair<std::string, std::string>>* records) {
  const auto take = [records](int, std::string_view name, std::string_view bytes) {
    if (name.starts_with(RecordKey::kPassingPrefix)) records->emplace_back(name, bytes);
  };
  if (std::string why = read_slot(RecordKey::kOther, take); !why.empty()) return why;
  const std::lock_guard lock(others_mutex_);
  for (const auto& [name, bytes] : *records) others_.try_emplace(name, bytes);
  return {};
}

RocksStore::KeyRead RocksStore::read_key(const RecordKey& key) {
  KeyRead read{key.slot, key.db, key.name, {}, {}};
  read_keys({&read, 1});
  return read;
}

void RocksStore::read_keys(std::span<KeyRead> keys) {
  std::unique_lock turn(turnstile_);
  std::shared_lock lock(mutex_);
  turn.unlock();
  if (files_ == nullptr) {
    for (KeyRead& key : keys) key.failure = kIsShut;
    return;
  }
  std::vector<std::string> names;
  names.reserve(keys.size());
  std::vector<KeyRead*> asked;  // Those that need their record. The next two go with them.
  std::vector<rocksdb::Slice> slices;
  std::vector<Checkpointer::Recent> recent;
  std::optional<rocksdb::ManagedSnapshot> moment;
  for (KeyRead& key : keys) {
    const RecordKey record{key.slot, key.db, key.name};
    const std::string_view name = names.emplace_back(record.bytes());
    if (files_->checkpointer != nullptr) {
      Checkpointer::Recent found = files_->checkpointer->find(record);
      // As a rule, a record is replaced because it takes long to read.
      if (std::ranges::any_of(found.changes, &Change::replaces)) {
        key.failure = apply(fold_, found.changes, &key.bytes);
        continue;
      }
      recent.push_back(std::move(found));
    }
    asked.push_back(&key);
    slices.emplace_back(name);
  }
  auto has_changes = [](const Checkpointer::Recent& each) { return !each.changes.empty(); };
  if (std::ranges::any_of(recent, has_changes)) moment.emplace(files_->db.get());
  const rocksdb::Snapshot* snapshot = moment ? moment->snapshot() : nullptr;
  std::vector<rocksdb::PinnableSlice> values(asked.size());
  std::vector<rocksdb::Status> statuses(asked.size());
  files_->db->MultiGet(uncached(snapshot), files_->families.front().get(), asked.size(),
                       slices.data(), values.data(), statuses.data());
  for (size_t i = 0; i < asked.size(); ++i) {
    KeyRead& key = *asked[i];
    key.bytes.assign(statuses[i].ok() ? values[i].ToStringView() : std::string_view());
    key.failure = statuses[i].IsNotFound() ? std::string() : text(statuses[i]);
    if (!moment || !key.failure.empty()) continue;
    key.failure = drop_checkpointed(*files_->checkpoints, snapshot, &recent[i]);
    if (key.failure.empty()) key.failure = apply(fold_, recent[i].changes, &key.bytes);
  }
  for (size_t i = 0; i < keys.size() && !options_.is_scratch; ++i) {
    if (!keys[i].failure.empty() && options_.note_failure) options_.note_failure(keys[i].failure);
    if (std::string rest; fold_.drop_flushed(names[i], keys[i].bytes, &rest))
      keys[i].bytes = std::move(rest);
  }
}

std::string RocksStore::read_slot(SlotIndex slot, const Visit& visit, uint64_t* gone) {
  std::shared_lock lock(mutex_);
  return files_ == nullptr ? std::string(kIsShut) : read_slot_within(slot, visit, gone);
}

std::string RocksStore::read_slot_within(SlotIndex slot, const Visit& visit, uint64_t* gone) {
  Checkpointer::Recent recent = files_->checkpointer->find(slot);
  rocksdb::ManagedSnapshot moment(files_->db.get());
  std::string why = drop_checkpointed(*files_->checkpoints, moment.snapshot(), &recent);
  if (!why.empty()) return why;
  const RecordKey next{static_cast<SlotIndex>(slot + 1), 0, {}};
  const std::string end = (slot == RecordKey::kOther ? RecordKey::other("\xff") : next).bytes();
  const rocksdb::Slice upper(end);
  // Slots are read one after the other, and many of them share a block of a small file.
  rocksdb::ReadOptions options;
  options.snapshot = moment.snapshot();
  options.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> record(files_->db->NewIterator(options));
  record->Seek(RecordKey{slot, 0, {}}.bytes());
  auto show = [&](std::string_view key, std::string_view frame) {
    const RecordKey read = RecordKey::read(key);
    if (!frame.empty()) return visit(read.db, read.name, frame);
    if (gone != nullptr) ++*gone;
  };
  auto show_before = [&](std::string_view key) {
    for (; record->Valid() && record->key().ToStringView() < key; record->Next()) {
      show(record->key().ToStringView(), record->value().ToStringView());
    }
    return text(record->status());
  };
  auto show_changed = [&](std::span<const Change> changes) {
    const std::string_view key = changes.front().key;
    why = show_before(key);
    std::string frame;
    if (record->Valid() && record->key() == key) {
      frame = record->value().ToString();
      record->Next();
    }
    if (why.empty()) why = apply(fold_, changes, &frame);
    if (why.empty()) show(key, frame);
    return why.empty();
  };
  return for_each_key(recent.changes, show_changed) ? show_before(end) : why;
}

std::string RocksStore::snapshot(const std::string& path, const std::function<void()>& frozen) {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(files_->db.get(), &made);
  std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  if (!status.ok()) return text(status);
  const auto copy = [&](uint64_t end, std::span<const GroupEntry> entries) {
    if (std::string why = text(checkpoint->CreateCheckpoint(path)); !why.empty()) return why;
    const std::unique_ptr<LogFolder> segments = options_.segments(path);
    WriteAheadLog log(*segments);
    return begin_log(log, end, entries);
  };
  const std::string why = files_->checkpointer->freeze(frozen, copy);
  return why.empty() ? RestoreDetector(path).note_restored() : why;
}

std::string RocksStore::compact() {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (options_.is_scratch) return text(files_->db->CompactRange(options, nullptr, nullptr));
  if (std::string why = files_->checkpointer->checkpoint(); !why.empty()) return why;
  // The first pass folds dead records to empty ones, the second one drops those.
  rocksdb::Status status = files_->db->CompactRange(options, nullptr, nullptr);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  if (status.ok()) status = files_->db->CompactRange(options, nullptr, nullptr);
  return text(status);
}

void RocksStore::end_compacting() {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return;
  files_->db->DisableManualCompaction();
}

RocksStore::Figures RocksStore::figures() const {
  std::shared_lock lock(mutex_, std::try_to_lock);
  if (!lock || files_ == nullptr) return {};
  rocksdb::DB& db = *files_->db;
  auto of_records = [&](const rocksdb::Slice& name) {
    uint64_t value = 0;
    return db.GetIntProperty(name, &value) ? value : 0;
  };
  auto of_all = [&](const rocksdb::Slice& name) {
    uint64_t value = 0;
    return db.GetAggregatedIntProperty(name, &value) ? value : 0;
  };
  using Properties = rocksdb::DB::Properties;
  const Checkpointer::Figures recent =
      files_->checkpointer ? files_->checkpointer->figures() : Checkpointer::Figures();
  Figures figures;
  figures.disk_bytes = of_all(Properties::kTotalSstFilesSize);
  figures.log_bytes = recent.log_bytes;
  figures.memory_bytes = of_all(Properties::kCurSizeAllMemTables) +
                         of_all(Properties::kEstimateTableReadersMem) +
                         of_records(Properties::kBlockCacheUsage) + recent.memory_bytes;
  figures.keys_estimate = of_records(Properties::kEstimateNumKeys) + recent.keys;
  figures.compaction_debt_bytes = of_records(Properties::kEstimatePendingCompactionBytes);
  figures.is_delayed = of_records(Properties::kActualDelayedWriteRate) != 0 ||
                       of_records(Properties::kIsWriteStopped) != 0 || recent.is_full;
  figures.cache_hits = files_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
  figures.cache_misses = files_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  return figures;
}

}  // namespace dyno
