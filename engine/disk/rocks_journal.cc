// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_journal.h"

#include <pthread.h>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <span>
#include <utility>

#include "engine/disk/rocks_log_file.h"
#include "engine/disk/rocks_options.h"
#include "engine/disk/rocks_status.h"
#include "engine/disk/rocks_versions.h"
#include "engine/disk/store_damage.h"
#include "protocol/check.h"
#include "protocol/shared_bytes.h"

namespace dyno {
namespace {

// The record with the key of the first page that is not settled.
constexpr std::string_view kSettledName = "settled";
// A file with more has many blocks, as a rule.
constexpr size_t kSparseChangesMax = 32'768;

// Unlike DB::SyncWAL(), a write of nothing is refused while the database has an error.
rocksdb::Status sync_log(rocksdb::DB& db) {
  rocksdb::WriteOptions options;
  options.sync = true;
  rocksdb::WriteBatch nothing;
  return db.Write(options, &nothing);
}

// Deleting a range instead would end the process when a disk fails during the compaction of nothing
// but such deletions (RocksDB 7.8).
class SettledFilter final : public rocksdb::CompactionFilter {
 public:
  explicit SettledFilter(uint64_t first_kept) : first_kept_(numbered_name(first_kept)) {}

  Decision FilterV2(int, const rocksdb::Slice& key, ValueType, const rocksdb::Slice&, std::string*,
                    std::string* skip_until) const override {
    if (key.compare(first_kept_) >= 0) return Decision::kKeep;
    *skip_until = first_kept_;
    return Decision::kRemoveAndSkipUntil;
  }
  const char* Name() const override { return "dyno.settled.1"; }

 private:
  const std::string first_kept_;
};
class SettledFilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit SettledFilterFactory(std::shared_ptr<const std::atomic<uint64_t>> first_kept)
      : first_kept_(std::move(first_kept)) {}

  bool ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason) const override {
    return true;
  }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    return std::make_unique<SettledFilter>(first_kept_->load());
  }
  const char* Name() const override { return "dyno.settled.1"; }

 private:
  const std::shared_ptr<const std::atomic<uint64_t>> first_kept_;
};

size_t size_of_bytes(const Change& change) {
  return change.bytes.size();
}

rocksdb::Status add_change(const Change& change, rocksdb::SstFileWriter* file) {
  if (change.bytes.empty()) return change.replaces ? file->Delete(change.key) : rocksdb::Status();
  return change.replaces ? file->Put(change.key, change.bytes)
                         : file->Merge(change.key, change.bytes);
}

}  // namespace

Journal::Journal(RecordFold& fold, LogFiles& logs, size_t memory_bytes)
    : fold_(fold),
      logs_(logs),
      first_kept_(std::make_shared<std::atomic<uint64_t>>(0)),
      filling_(std::make_shared<WriteBuffer>()) {
  set_memory_bytes(memory_bytes);
}

// Each of the two buffers is in memory once more, as pages.
void Journal::set_memory_bytes(size_t memory_bytes) {
  buffer_bytes_.store(memory_bytes / 4);
}

Journal::~Journal() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::string Journal::read_settled(const rocksdb::Snapshot* snapshot, uint64_t* end) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  std::string first;
  const rocksdb::Status status = db_->Get(options, RecordKey::other(kSettledName).bytes(), &first);
  *end = number_of_name(first);
  return status.IsNotFound() ? std::string() : text(status);
}

rocksdb::ColumnFamilyOptions Journal::family_options() const {
  rocksdb::ColumnFamilyOptions options;
  // Never reached, as a rule: pages stay in memory until they are settled.
  options.write_buffer_size = 4 * buffer_bytes_;
  options.compaction_filter_factory = std::make_shared<SettledFilterFactory>(first_kept_);
  options.disable_auto_compactions = true;
  options.compression = rocksdb::kNoCompression;
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

std::string Journal::open(rocksdb::DB& db, Families families, Salvage salvage) {
  db_ = &db;
  families_ = families;
  if (std::string why = read_settled(nullptr, &sealed_end_); !why.empty()) return why;
  *first_kept_ = next_page_ = sealed_end_;
  std::string why = read_pages(salvage);
  if (why.empty() && salvage == Salvage::kGap) why = delete_pages_from(next_page_);
  if (why.empty()) thread_ = std::thread([this] { run(); });
  return why;
}

std::string Journal::read_pages(Salvage salvage) {
  std::unique_ptr<rocksdb::Iterator> page(db_->NewIterator({}, families_[0]));
  std::unique_ptr<rocksdb::Iterator> other(db_->NewIterator({}, families_[1]));
  page->Seek(numbered_name(sealed_end_));
  other->Seek(numbered_name(sealed_end_));
  for (; page->Valid() || other->Valid(); page->Next()) {
    if (!page->Valid() || (other->Valid() && other->key().compare(page->key()) < 0)) {
      page.swap(other);
    }
    const uint64_t number = number_of_name(page->key().ToStringView());
    if (number != next_page_) {
      // A family that cannot be read only seems to have ended.
      if (salvage == Salvage::kGap || !page->status().ok() || !other->status().ok()) break;
      const std::string page_name = next_page_ == sealed_end_
                                        ? std::string(kFirstPage)
                                        : "page " + std::to_string(next_page_);
      return std::string(kCorruption) + "the logs lack " + page_name + " of the journal";
    }
    if (!filling_->add(page->value().ToString())) {
      return std::string(kCorruption) + "page " + std::to_string(number) +
             " of the journal is malformed";
    }
    ++next_page_;
  }
  std::string why = text(page->status().ok() ? other->status() : page->status());
  if (salvage == Salvage::kDamage && is_damage(why)) why.swap(damage_);
  return why;
}

std::string Journal::delete_pages_from(uint64_t first) {
  rocksdb::WriteBatch batch;
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    const std::unique_ptr<rocksdb::Iterator> page(db_->NewIterator({}, family));
    for (page->Seek(numbered_name(first)); page->Valid(); page->Next()) {
      // A batch in memory cannot fail.
      batch.Delete(family, page->key()).PermitUncheckedError();
    }
    if (!page->status().ok()) return text(page->status());
  }
  rocksdb::Status status = db_->Write({}, &batch);
  // The numbers are used again, so these pages must not return if the next log is damaged, too.
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    if (status.ok()) status = db_->Flush({}, family);
  }
  return text(status);
}

std::string Journal::write(std::string changes, bool sync) {
  const std::lock_guard in_order(writing_);
  std::unique_lock lock(mutex_);
  std::string why = filling_->memory_bytes() < buffer_bytes_ ? failure_ : seal(lock);
  if (!why.empty()) return why;
  rocksdb::ColumnFamilyHandle* const family = families_[turn_];
  lock.unlock();
  rocksdb::WriteOptions options;
  options.sync = sync;
  why = use_log([&] { return db_->Put(options, family, numbered_name(next_page_++), changes); });
  if (!why.empty()) return why;
  lock.lock();
  const bool is_added = filling_->add(std::move(changes));
  DYNO_CHECK(is_added);
  return {};
}

std::string Journal::write_large(std::span<const Change> changes, bool sync) {
  size_t bytes = 0;
  for (const Change& change : changes) bytes += change.bytes.size();
  // Less would make more files than the buffers do.
  if (bytes >= buffer_bytes_ / 2) return settle_with(changes);
  return write(Change::joined(changes), sync);
}

// After a failure the buffer is as it was, so the changes may be repeated.
std::string Journal::settle_with(std::span<const Change> later) {
  const std::lock_guard in_order(writing_);
  std::unique_lock lock(mutex_);
  if (std::string why = await_thread(lock); !why.empty()) return why;
  const Settling settling{filling_, next_page_, turn_, later};
  lock.unlock();
  if (std::string why = settle_now(settling); !why.empty()) return why;
  auto empty = std::make_shared<WriteBuffer>();
  lock.lock();
  filling_ = std::move(empty);
  sealed_end_ = next_page_;
  turn_ = 1 - turn_;
  // The buffer is freed without the lock.
  lock.unlock();
  return {};
}

std::string Journal::sync() {
  return use_log([this] { return sync_log(*db_); });
}

void Journal::presync() {
  rocksdb::Status status = logs_.presync();
  if (!status.ok()) (void)use_log([&] { return status; });
}

std::string Journal::between_writes(const std::function<std::string()>& run) {
  const std::lock_guard lock(logging_);
  return log_failure_.empty() ? run() : log_failure_;
}

std::string Journal::use_log(const std::function<rocksdb::Status()>& use) {
  return between_writes([&] { return log_failure_ = text(use()); });
}

std::string Journal::log_failure() const {
  const std::lock_guard lock(logging_);
  return log_failure_;
}

std::string Journal::seal(std::unique_lock<std::mutex>& lock) {
  if (std::string why = await_thread(lock); !why.empty() || filling_->empty()) return why;
  sealed_ = std::exchange(filling_, std::make_shared<WriteBuffer>());
  sealed_end_ = next_page_;
  turn_ = 1 - turn_;
  changed_.notify_all();
  return {};
}

std::string Journal::await_thread(std::unique_lock<std::mutex>& lock) {
  changed_.wait(lock, [this] { return sealed_ == nullptr || !failure_.empty(); });
  return failure_;
}

std::string Journal::settle() {
  if (std::string why = resume(); !why.empty()) return why;
  std::unique_lock in_order(writing_);
  std::unique_lock lock(mutex_);
  if (std::string why = seal(lock); !why.empty()) return why;
  in_order.unlock();
  const uint64_t end = sealed_end_;
  // A later buffer is sealed only when this one is settled.
  changed_.wait(lock, [&] { return sealed_ == nullptr || sealed_end_ > end || !failure_.empty(); });
  if (!failure_.empty()) return failure_;
  // After a restart, the buffer had pages of both families.
  const size_t family = turn_;
  lock.unlock();
  return drop_pages(family);
}

std::string Journal::resume() {
  std::unique_lock lock(mutex_);
  if (failure_.empty()) return {};
  failure_.clear();
  changed_.notify_all();
  return await_thread(lock);
}

std::string Journal::drop_settled(const rocksdb::Snapshot* snapshot, Unsettled* found) const {
  std::vector<Change>& changes = found->changes;
  if (changes.empty()) return {};
  uint64_t end = 0;
  if (std::string why = read_settled(snapshot, &end); !why.empty()) return why;
  if (end > found->older_end) {
    changes.clear();
  } else if (end == found->older_end) {
    changes.erase(changes.begin(), changes.begin() + static_cast<ptrdiff_t>(found->older_count));
  }
  return {};
}

Journal::Figures Journal::figures() const {
  const std::lock_guard lock(mutex_);
  Figures figures{filling_->size(), filling_->memory_bytes()};
  if (sealed_ == nullptr) return figures;
  figures.is_full = figures.memory_bytes >= buffer_bytes_;
  figures.changes += sealed_->size();
  figures.memory_bytes += sealed_->memory_bytes();
  return figures;
}

size_t Journal::file_count() const {
  size_t count = 0;
  for (rocksdb::ColumnFamilyHandle* family : families_) {
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(family, &files);
    count += files.file_count;
  }
  return count;
}

// --- The thread ---------------------------------------------------------------------------------

// It does not yield as compaction does: on busy cores, writes would wait for it.
void Journal::run() {
  ::pthread_setname_np(::pthread_self(), "journal");
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopping_ || (sealed_ != nullptr && failure_.empty()); });
    if (stopping_) return;
    const Settling settling{sealed_, sealed_end_, 1 - turn_};
    lock.unlock();
    const std::string failure = settle_now(settling);
    lock.lock();
    failure_ = failure;
    if (failure.empty()) sealed_.reset();
    changed_.notify_all();
    // The buffer is freed without the lock.
    lock.unlock();
  }
}

std::string Journal::settle_now(const Settling& settling) {
  if (std::string why = add_file(settling); !why.empty()) return why;
  *first_kept_ = settling.end;
  (void)drop_pages(settling.family);  // If this fails, so does the next write.
  return {};
}

std::string Journal::add_file(const Settling& settling) {
  const std::string path = db_->GetName() + "/" + std::string(kFileName);
  rocksdb::Options options = db_->GetOptions();
  if (settling.buffer->size() + settling.later.size() <= kSparseChangesMax)
    sharpen_filter(&options);
  // After a crash this may be a second name of a file that RocksDB has taken over.
  rocksdb::Status status = options.env->FileExists(path);
  if (status.ok()) status = options.env->DeleteFile(path);
  if (!status.ok() && !status.IsNotFound()) return text(status);
  rocksdb::SstFileWriter file(rocksdb::EnvOptions(options), options, nullptr,
                              /*invalidate_page_cache=*/false);
  status = file.Open(path);
  size_t largest_bytes = 0;
  if (status.ok()) status = fill_file(settling, &file, &largest_bytes);
  rocksdb::ExternalSstFileInfo finished;
  if (status.ok()) status = file.Finish(&finished);
  // With later changes, the writer itself is here.
  if (status.ok() && settling.later.empty()) presync();
  std::string why = status.ok() ? sync() : text(status);
  if (why.empty()) why = ingest(finished);
  why.empty() ? note_file(largest_bytes) : options.env->DeleteFile(path).PermitUncheckedError();
  return why;
}

// A compaction holds a block of each of its files, and a large record is one block. So such files
// must not wait until there are dozens.
void Journal::note_file(size_t largest_bytes) {
  constexpr size_t kFilesMin = 3;
  constexpr size_t kBuffers = 4;
  if (largest_bytes <= SharedBytes::kWorthBytes) return;
  large_bytes_ += largest_bytes;
  if (++large_files_ < kFilesMin || large_bytes_ < kBuffers * buffer_bytes_) return;
  large_files_ = large_bytes_ = 0;
  // All files of the journal have this key.
  const std::string key = RecordKey::other(kSettledName).bytes();
  const rocksdb::Slice range(key);
  db_->SuggestCompactRange(db_->DefaultColumnFamily(), &range, &range).PermitUncheckedError();
}

// RocksDB 7 does not note that its list of files fails here. It aborts when it resumes afterwards,
// unless files may not be deleted; and only opening it again makes it write a new list.
std::string Journal::ingest(const rocksdb::ExternalSstFileInfo& file) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;
  options.verify_file_checksum = false;  // It would only read the system's cache.
  const rocksdb::IngestExternalFileArg order{db_->DefaultColumnFamily(),
                                             {file.file_path},
                                             options,
                                             {file.file_checksum},
                                             {file.file_checksum_func_name}};
  // Without a snapshot, the store's first file would also show in those taken while it is added.
  const rocksdb::ManagedSnapshot before(db_);
  rocksdb::Status status = db_->DisableFileDeletions();
  if (status.ok()) status = db_->IngestExternalFiles({order});
  if (status.ok()) status = enable_file_deletions(*db_);
  return status.ok() ? std::string() : use_log([&] { return status; });
}

std::string Journal::drop_pages(size_t family) {
  // The flush deletes a log. Freeing its blocks takes long, and waits until it is closed: here.
  std::vector<std::ifstream> logs;
  (void)for_each_log(db_->GetName(), [&](const std::string& path) {
    logs.emplace_back(path);
    return std::string();
  });
  return use_log([&] {
    // A flush begins a new log, which must not reach the disk before the old one.
    rocksdb::Status status = sync_log(*db_);
    if (status.ok()) status = db_->Flush({}, families_[family]);
    // A snapshot flushes pages before their time. Their files are rewritten by this thread, since
    // RocksDB's own may be busy for minutes.
    rocksdb::ColumnFamilyMetaData files;
    db_->GetColumnFamilyMetaData(families_[family], &files);
    std::vector<std::string> names;
    for (const rocksdb::SstFileMetaData& file : files.levels[0].files) names.push_back(file.name);
    if (!status.ok() || names.empty()) return status;
    logs.clear();  // A full disk needs the room.
    status = db_->CompactFiles({}, families_[family], names, 0);
    // The process is ending, and the next one rewrites them.
    return status.IsManualCompactionPaused() ? rocksdb::Status() : status;
  });
}

rocksdb::Status Journal::fill_file(const Settling& settling, rocksdb::SstFileWriter* file,
                                   size_t* largest_bytes) {
  rocksdb::Status status;
  std::string room;
  auto add = [&](std::span<const Change> of_key) {
    const std::optional<Change> change = fold_.join(of_key, &room);
    // Not collections: their compaction takes seconds, for which the next fold here would wait.
    const size_t size = std::ranges::max(of_key, {}, size_of_bytes).bytes.size();
    if (!settling.later.empty()) *largest_bytes = std::max(*largest_bytes, size);
    status = change ? add_change(*change, file) : not_folded();
    return status.ok();
  };
  std::vector<Change> others;
  auto add_slot = [&](std::span<Change> changes) {
    const bool has_keys = RecordKey::read(changes.front().key).slot != RecordKey::kOther;
    if (!has_keys) others.assign(changes.begin(), changes.end());
    return !has_keys || for_each_key(changes, add);
  };
  if (!settling.buffer->for_each_slot({settling.later.begin(), settling.later.end()}, add_slot))
    return status;
  const std::string settled_key = RecordKey::other(kSettledName).bytes();
  const std::string first_unsettled = numbered_name(settling.end);
  others.push_back({settled_key, first_unsettled, true});
  (void)for_each_key(others, add);
  return status;
}

}  // namespace dyno
