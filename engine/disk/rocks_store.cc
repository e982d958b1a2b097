// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/rocks_store.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/statistics.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "engine/disk/rocks_disk_trial.h"
#include "engine/disk/rocks_journal.h"
#include "engine/disk/rocks_log_file.h"
#include "engine/disk/rocks_options.h"
#include "engine/disk/rocks_status.h"
#include "engine/disk/store_damage.h"

namespace dyno {
namespace {

constexpr const char* kPageFamilies[] = {"journal_a", "journal_b"};
constexpr size_t kPageFilesMax = 8;
// Its buffers come on top of the store's.
constexpr size_t kSuccessorBufferBytes = size_t{4} << 20;

// What opening the files again makes: a log, lists of files, and options under two names.
constexpr int kOpeningFiles = 8;

// Keeps the data files that RocksDB would wrongly delete:
//
// - While the store is opened, all that its list of files lacks. The list may have lost its end,
//   which only the journal can tell afterwards.
// - When it fails to take over the journal's file, its own name for that, although its list may
//   already have the name: the directory could never be opened again. If the list lacks it, RocksDB
//   deletes it later, like any file that it does not know.
class KeepsData final : public rocksdb::FileSystemWrapper {
 public:
  explicit KeepsData(const RocksStore::Options& options)
      : FileSystemWrapper(options.files != nullptr ? options.files : Default()),
        settling_(options.path + "/" + std::string(Journal::kFileName)) {}

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    const bool is_kept = path.ends_with(".sst") && (!is_open_.load() || may_be_settling(path));
    return is_kept ? rocksdb::IOStatus() : target()->DeleteFile(path, options, context);
  }
  // File systems without hard links say so in more ways than RocksDB knows. It then copies.
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* context) override {
    const rocksdb::IOStatus status = target()->LinkFile(from, to, options, context);
    const auto is_for = [&](int error) {
      return status.ToString().ends_with(std::strerror(error));
    };
    return is_for(EPERM) || is_for(ENOSYS) ? rocksdb::IOStatus::NotSupported() : status;
  }
  const char* Name() const override { return "dyno.keeps_data"; }

  // The list is sound. Switching deletions on makes RocksDB look for obsolete files at once.
  std::string note_open(rocksdb::DB& db) {
    is_open_.store(true);
    const rocksdb::Status status = db.DisableFileDeletions();
    return text(status.ok() ? db.EnableFileDeletions(/*force=*/false) : status);
  }

 private:
  // By its size, since it is a copy where there are no hard links.
  [[nodiscard]] bool may_be_settling(const std::string& path) const {
    std::error_code error;
    const uintmax_t bytes = std::filesystem::file_size(settling_, error);
    return !error && std::filesystem::file_size(path, error) == bytes;
  }

  const std::string settling_;
  std::atomic<bool> is_open_{false};
};

// Why a directory cannot be used.
std::string refusal_of(const rocksdb::Status& status) {
  const std::string why = text(status);
  const bool is_taken = why.find("While lock") != why.npos || why.find("lock hold") != why.npos;
  return is_taken ? "another process has it (" + why + ")" : why;
}

// Another process may still be writing the files.
std::string while_locked(rocksdb::FileSystem& files, const std::string& path,
                         const std::function<std::string()>& change) {
  rocksdb::FileLock* lock = nullptr;
  const rocksdb::IOStatus status = files.LockFile(path + "/LOCK", {}, &lock, nullptr);
  if (!status.ok()) return refusal_of(status);
  std::string why = change();
  files.UnlockFile(lock, {}, nullptr).PermitUncheckedError();
  return why;
}

// Makes the logs of the last process fit to be read.
std::string prepare_logs(rocksdb::FileSystem& files, const std::string& path) {
  // They may be only in the system's cache, and RocksDB syncs only logs that it writes itself.
  const std::string why =
      for_each_log(path, [&](const std::string& log) { return text(sync_file(files, log)); });
  return why.empty() ? cut_zeros_of_logs(path) : why;
}

// The same for damaged ones. RocksDB cannot pass over damage in a record of several blocks.
std::string cut_damaged_logs(const RocksStore::Options& options) {
  std::string why = copy_logs(options.path, options.salvage_path);
  if (why.empty()) why = StoreFolder(options.path).note_lack();
  return why.empty() ? cut_logs_at_damage(options.path) : why;
}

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

}  // namespace

// The open files. The members end in reverse order, as they must.
struct RocksStore::Files {
  std::unique_ptr<rocksdb::Env> env;
  std::shared_ptr<rocksdb::Statistics> statistics;
  std::shared_ptr<rocksdb::Cache> cache;
  std::unique_ptr<rocksdb::DB> db;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> families;  // That of records first.
  std::unique_ptr<Journal> journal;                                    // Null in a scratch store.
};

bool RocksStore::may_pass(std::string_view reason) {
  return reason.ends_with(kIsShut) || reason.find(text(rocksdb::Status::IOError())) != reason.npos;
}

RocksStore::RocksStore() = default;
RocksStore::~RocksStore() {
  close();
}

std::string RocksStore::open(const Options& options) {
  options_ = options;
  fold_.set_hash_rule(options.hash_rule);
  if (options.is_scratch) return open_empty();
  if (std::string why = folder().prepare(); !why.empty()) return why;
  std::string why = open_or_salvage();
  // What this leaves only takes space.
  if (why.empty()) (void)folder().tidy_up();
  if (!options.replaces_damaged) return why;
  if (why.empty()) why = text(files_->db->VerifyChecksum());
  // RocksDB calls the files of its later versions corrupt, too.
  if (!why.starts_with(kCorruption) || why.find("format_version") != why.npos) return why;
  files_.reset();
  KeepsData files(options);
  const std::string failure =
      while_locked(files, options.path, [&] { return folder().set_aside(options.salvage_path); });
  if (!failure.empty()) return why + "; " + failure;
  damage_ = std::move(why);
  was_replaced_ = true;
  return open_intact();
}

std::string RocksStore::open_or_salvage() {
  // RocksDB would take a damaged list for a shorter one, and delete the files that it lacks.
  if (std::string why = find_list_damage(options_.path); !why.empty()) return why;
  std::string damage = open_intact();
  if (damage.empty() || options_.salvage_path.empty()) return damage;
  // The last process may have ended while it salvaged.
  if (!blames_logs(options_.path, damage) && !lacks_writes()) return damage;
  if (std::string why = salvage(); !why.empty()) return why;
  damage_ = std::move(damage);
  return open_intact();
}

std::string RocksStore::open_intact() {
  std::string why = find_damaged_log(options_.path, LogPart::kLastBlock);
  had_torn_write_ = why.empty() && has_torn_write(options_.path);
  if (why.empty()) why = open_files();
  if (why.empty()) note_opened(options_.path);
  return why;
}

// RocksDB moves all that it can read from the logs to files, and the journal drops the pages behind
// the first gap. If the process ends in between, the gap is still there.
std::string RocksStore::salvage() {
  std::string why = open_files(/*salvages=*/true);
  files_.reset();
  if (why.empty()) note_opened(options_.path);
  return why;
}

std::string RocksStore::open_files(bool salvages) {
  auto files = std::make_unique<Files>();
  rocksdb::Options options = record_options(options_, fold_);
  // RocksDB starts 15 more for each family, and ends the process if the system refuses one. Only
  // the start of a node is worth that.
  if (options_.is_scratch || std::exchange(was_opened_, true)) options.max_file_opening_threads = 1;
  if (salvages) pass_over_log_damage(&options);
  files->statistics = options.statistics;
  files->cache = options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>()->block_cache;
  const auto keeps_data = std::make_shared<KeepsData>(options_);
  files->env = rocksdb::NewCompositeEnv(with_log_files(keeps_data, options_.path, &sync_failed_));
  options.env = files->env.get();
  std::vector<rocksdb::ColumnFamilyDescriptor> families{
      {rocksdb::kDefaultColumnFamilyName, options}};
  if (!options_.is_scratch) {
    files->journal = std::make_unique<Journal>(fold_, kBuffersMax * options_.buffer_bytes);
    for (const char* name : kPageFamilies) {
      families.emplace_back(name, files->journal->family_options());
    }
    rocksdb::FileSystem& system = *options.env->GetFileSystem();
    std::string why = while_locked(system, options_.path, [&] {
      return salvages ? cut_damaged_logs(options_) : prepare_logs(system, options_.path);
    });
    if (!why.empty()) return why;
  }
  rocksdb::DB* db = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  const rocksdb::Status status = rocksdb::DB::Open(options, options_.path, families, &handles, &db);
  if (!status.ok()) {
    std::string damage;
    if (status.IsCorruption() && !salvages) damage = find_damaged_log(options_.path, LogPart::kAll);
    return damage.empty() ? refusal_of(status) : damage;
  }
  files->db.reset(db);
  for (rocksdb::ColumnFamilyHandle* handle : handles) files->families.emplace_back(handle);
  if (!options_.is_scratch) {
    std::string why = files->journal->open(*db, {handles[1], handles[2]}, salvages);
    if (!why.empty()) return why;
  }
  if (std::string why = keeps_data->note_open(*db); !why.empty()) return why;
  files_ = std::move(files);
  return {};
}

void RocksStore::shrink_to(const Options& options) {
  const std::shared_lock lock(mutex_);
  if (files_ == nullptr || files_->journal == nullptr) return;
  files_->cache->SetCapacity(std::min(options.cache_bytes, options_.cache_bytes));
  files_->journal->set_memory_bytes(kBuffersMax *
                                    std::min(options.buffer_bytes, options_.buffer_bytes));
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
  std::string changes = std::exchange(batch.changes_, {});
  const std::vector<size_t> others_at = std::exchange(batch.others_at_, {});
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  if (!options_.is_scratch) return write_durable(std::move(changes), others_at, sync);
  rocksdb::WriteBatch records(changes.size());
  std::string_view rest = changes;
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

std::string RocksStore::write_durable(std::string changes, std::span<const size_t> others_at,
                                      bool sync) {
  std::vector<std::pair<std::string, std::string>> others;
  for (const size_t at : others_at) {
    const Change change = Change::at(&changes[at]);
    others.emplace_back(RecordKey::read(change.key).name, change.bytes);
  }
  if (std::string why = files_->journal->write(std::move(changes), sync); !why.empty()) return why;
  const std::lock_guard lock(others_mutex_);
  for (auto& [name, bytes] : others) others_[name] = std::move(bytes);
  return {};
}

// Starts with new files: if all records were just deleted, the old files would keep holding them.
std::string RocksStore::erase_all() {
  std::unique_lock lock(mutex_);
  files_.reset();
  return open_empty();
}

std::string RocksStore::open_empty() {
  // An attempt that fails may have removed the folder.
  std::string why = folder().make();
  // With its default options RocksDB writes a log, and aborts if the disk refuses that.
  if (why.empty())
    why = refusal_of(rocksdb::DestroyDB(options_.path, record_options(options_, fold_)));
  return why.empty() ? open_files() : why;
}

std::string RocksStore::sync() {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  return files_->journal->sync();
}

std::string RocksStore::shorten_log() {
  constexpr uint64_t kWorthBytes = 256 << 10;
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  Journal& journal = *files_->journal;
  return journal.figures().memory_bytes < kWorthBytes ? std::string() : journal.settle();
}

std::string RocksStore::resume(bool* forgets) {
  *forgets = false;
  if (is_suspect() && log_failure().starts_with(kCorruption)) return log_failure();
  if (std::string why = resume_files(forgets); !why.empty()) return why;
  // After a failed sync, Linux shows bytes of the log that it will never write.
  if (options_.is_scratch || !sync_failed_.exchange(false)) return {};
  const std::shared_lock lock(mutex_);
  std::string why = files_ == nullptr ? std::string(kIsShut) : files_->journal->settle();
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
    if (files_ != nullptr && files_->journal->log_failure().empty() && files_->db->Resume().ok()) {
      return files_->journal->resume();
    }
    // Other threads still read, so the files are not closed unless they can be reopened.
    std::string why;
    if (files_ != nullptr)
      why = try_disk(*files_->db->GetFileSystem(), options_.path, kOpeningFiles);
    if (!why.empty()) return why;
  }
  // RocksDB recovers from some failures only by being reopened.
  *forgets = true;
  std::unique_lock lock(mutex_);
  return reopen();
}

std::string RocksStore::reopen() {
  files_.reset();
  refusal_ = folder().prepare();
  if (refusal_.empty()) refusal_ = open_files();
  return refusal_;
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
  return files_ == nullptr ? std::string(kIsShut) : files_->journal->log_failure();
}

std::string RocksStore::get(std::string_view name, std::string* bytes) {
  KeyRead read{RecordKey::kOther, 0, name, {}, {}};
  read_keys({&read, 1});
  *bytes = std::move(read.bytes);
  if (options_.is_scratch || !read.failure.empty()) return read.failure;
  const std::lock_guard lock(others_mutex_);
  others_.try_emplace(std::string(name), *bytes);
  return {};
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
  std::vector<Journal::Unsettled> unsettled;
  std::optional<rocksdb::ManagedSnapshot> moment;
  for (KeyRead& key : keys) {
    const std::string_view name = names.emplace_back(RecordKey{key.slot, key.db, key.name}.bytes());
    if (files_->journal != nullptr) {
      Journal::Unsettled found = files_->journal->find(name);
      // As a rule, a record is replaced because it takes long to read.
      if (std::ranges::any_of(found.changes, &Change::replaces)) {
        key.failure = apply(fold_, found.changes, &key.bytes);
        continue;
      }
      unsettled.push_back(std::move(found));
    }
    asked.push_back(&key);
    slices.emplace_back(name);
  }
  auto has_changes = [](const Journal::Unsettled& each) { return !each.changes.empty(); };
  if (std::ranges::any_of(unsettled, has_changes)) moment.emplace(files_->db.get());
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
    key.failure = files_->journal->drop_settled(snapshot, &unsettled[i]);
    if (key.failure.empty()) key.failure = apply(fold_, unsettled[i].changes, &key.bytes);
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
  Journal::Unsettled unsettled = files_->journal->find(slot);
  rocksdb::ManagedSnapshot moment(files_->db.get());
  std::string why = files_->journal->drop_settled(moment.snapshot(), &unsettled);
  if (!why.empty()) return why;
  const std::string end = RecordKey{static_cast<SlotIndex>(slot + 1), 0, {}}.bytes();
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
  return for_each_key(unsettled.changes, show_changed) ? show_before(end) : why;
}

std::string RocksStore::snapshot(const std::string& path) {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  rocksdb::Checkpoint* made = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(files_->db.get(), &made);
  std::unique_ptr<rocksdb::Checkpoint> checkpoint(made);
  if (!status.ok()) return text(status);
  Journal& journal = *files_->journal;
  // Each snapshot leaves a file of pages, and a quiet node would never settle them.
  std::string why = journal.file_count() < kPageFilesMax ? std::string() : journal.settle();
  if (why.empty()) {
    why = journal.between_writes([&] { return text(checkpoint->CreateCheckpoint(path)); });
  }
  // If the failure has stopped the database, this shows it in log_failure().
  if (!why.empty()) (void)journal.sync();
  return why;
}

std::vector<DataFile> RocksStore::data_files() const {
  const std::shared_lock lock(mutex_);
  std::vector<rocksdb::LiveFileMetaData> files;
  if (files_ != nullptr) files_->db->GetLiveFilesMetaData(&files);
  std::vector<DataFile> found;
  found.reserve(files.size());
  for (const auto& file : files) {
    found.push_back({options_.path + "/" + file.relative_filename, file.file_checksum});
  }
  return found;
}

std::string RocksStore::try_rewrite() const {
  return folder().try_successor(kBuffersMax * kSuccessorBufferBytes);
}

std::string RocksStore::rewrite(const std::function<std::string(RocksStore&)>& fill) {
  if (std::string why = folder().prepare(); !why.empty()) return why;
  std::string why = folder().tidy_up();
  RocksStore successor;
  successor.was_opened_ = true;
  if (why.empty()) {
    why = successor.open({.path = folder().successor_path(),
                          .cache_bytes = 0,
                          .buffer_bytes = std::min(options_.buffer_bytes, kSuccessorBufferBytes),
                          .hash_rule = options_.hash_rule,
                          .note_compaction = options_.note_compaction,
                          .files = options_.files});
  }
  if (why.empty()) why = fill(successor);
  if (why.empty()) why = successor.finish_successor();
  const bool is_handing_over = why.empty();
  if (is_handing_over) why = yield_to(successor);
  successor.close();
  // The old files stay unless the new ones are open.
  if (!is_handing_over || refusal().empty()) (void)folder().tidy_up();
  return why;
}

std::string RocksStore::finish_successor() {
  std::string why = files_->journal->settle();
  if (why.empty()) why = text(files_->db->PauseBackgroundWork());
  for (const DataFile& file : data_files()) {
    if (why.empty()) why = file.verify();
  }
  return why;
}

std::string RocksStore::yield_to(RocksStore& successor) {
  end_compacting();
  const std::lock_guard turn(turnstile_);
  const std::unique_lock lock(mutex_);
  Batch others;
  {
    const std::lock_guard others_lock(others_mutex_);
    for (const auto& [name, bytes] : others_) {
      if (!successor.others_.contains(name)) others.put(name, bytes);
    }
  }
  std::string why = successor.write(others, /*sync=*/true);
  if (!why.empty()) {
    if (files_ != nullptr) files_->db->EnableManualCompaction();
    return why;
  }
  successor.close();
  files_.reset();
  why = folder().yield_to_successor();
  if (!why.empty()) return refusal_ = why;
  const std::lock_guard others_lock(others_mutex_);
  others_ = std::move(successor.others_);
  (void)reopen();  // Otherwise resume() will.
  return {};
}

std::string RocksStore::compact() {
  std::shared_lock lock(mutex_);
  if (files_ == nullptr) return std::string(kIsShut);
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (options_.is_scratch) return text(files_->db->CompactRange(options, nullptr, nullptr));
  if (std::string why = files_->journal->settle(); !why.empty()) return why;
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
  const Journal::Figures journal =
      files_->journal ? files_->journal->figures() : Journal::Figures();
  Figures figures;
  figures.disk_bytes = of_all(Properties::kTotalSstFilesSize);
  figures.memory_bytes = of_all(Properties::kCurSizeAllMemTables) +
                         of_all(Properties::kEstimateTableReadersMem) +
                         of_records(Properties::kBlockCacheUsage) + journal.memory_bytes;
  figures.keys_estimate = of_records(Properties::kEstimateNumKeys) + journal.changes;
  figures.compaction_debt_bytes = of_records(Properties::kEstimatePendingCompactionBytes);
  figures.is_delayed = of_records(Properties::kActualDelayedWriteRate) != 0 ||
                       of_records(Properties::kIsWriteStopped) != 0 || journal.is_full;
  figures.cache_hits = files_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_HIT);
  figures.cache_misses = files_->statistics->getTickerCount(rocksdb::BLOCK_CACHE_MISS);
  return figures;
}

}  // namespace dyno
