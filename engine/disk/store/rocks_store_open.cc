// SPDX-License-Identifier: Apache-2.0
//
// How a store (rocks_store.h) opens its files, whatever the last process has left of them.
#include <rocksdb/file_system.h>
#include <rocksdb/table.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/rocks_options.h"
#include "engine/disk/store/rocks_status.h"
#include "engine/disk/store/rocks_store_files.h"
#include "engine/disk/store/rocks_versions.h"
#include "engine/disk/store/store_damage.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// Keeps the files that RocksDB would wrongly delete:
//
// - While the store is opened, all data files that its list of files lacks. The list may have lost
//   its end, which only the log can tell afterwards.
// - When it fails to take over a checkpoint's file, its own name for that, although its list may
//   already have the name: the directory could never be opened again. If the list lacks it, RocksDB
//   deletes it later, like any file that it does not know.
// - The list of files that CURRENT names. RocksDB 8.9 to 9.4 take it for obsolete when they have
//   failed to write its successor, as on a full disk.
class KeepsData final : public rocksdb::FileSystemWrapper {
 public:
  explicit KeepsData(const RocksStore::Options& options)
      : FileSystemWrapper(options.files != nullptr ? options.files : Default()),
        folder_(options.path),
        new_file_(options.path + "/" + std::string(RocksCheckpoints::kFileName)) {}

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* context) override {
    const bool is_kept =
        path.ends_with(".sst") ? !is_open_.load() || may_be_new_file(path) : is_current_list(path);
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
    return text(status.ok() ? enable_file_deletions(db) : status);
  }

 private:
  // By its size, since it is a copy where there are no hard links.
  [[nodiscard]] bool may_be_new_file(const std::string& path) const {
    std::error_code error;
    const uintmax_t bytes = std::filesystem::file_size(new_file_, error);
    return !error && std::filesystem::file_size(path, error) == bytes;
  }

  [[nodiscard]] bool is_current_list(const std::filesystem::path& path) const {
    if (!path.filename().native().starts_with("MANIFEST-")) return false;
    // That of an unfinished snapshot may go. In doubt a list stays, until RocksDB tries again.
    std::error_code error;
    if (!std::filesystem::equivalent(path.parent_path(), folder_, error) && !error) return false;
    const std::filesystem::path current = list_of_files(folder_);
    return current.empty() || current.filename() == path.filename();
  }

  const std::string folder_;
  const std::string new_file_;
  std::atomic<bool> is_open_{false};
};

// Why a directory cannot be used.
std::string refusal_of(const rocksdb::Status& status) {
  const std::string why = text(status);
  const bool is_taken = why.find("While lock") != why.npos || why.find("lock hold") != why.npos;
  return is_taken ? "another process has it (" + why + ")" : why;
}

// RocksDB calls the files of its later versions corrupt, too.
bool is_corrupt(std::string_view why) {
  return why.starts_with(kCorruption) && why.find("format_version") == why.npos;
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

// Makes RocksDB's logs of the last process fit to be read.
std::string prepare_logs(const std::string& path) {
  // They may be only in the system's cache, and RocksDB syncs only logs that it writes itself.
  const std::string why = for_each_log(path, [](const std::string& log) {
    const std::error_code error = sync_path(log, O_RDONLY);
    return error ? "IO error: While syncing " + log + ": " + error.message() : "";
  });
  return why.empty() ? cut_zeros_of_logs(path) : why;
}

// The same for damaged ones. RocksDB cannot pass over damage in a record of several blocks.
std::string cut_damaged_logs(const RocksStore::Options& options) {
  std::string why = copy_logs(options.path, options.salvage_path);
  if (why.empty()) why = StoreFolder(options.path).note_lack();
  return why.empty() ? cut_logs_at_damage(options.path) : why;
}

}  // namespace

std::string RocksStore::open(const Options& options, const Salvager* salvager) {
  DYNO_CHECK(salvager != nullptr || !options.salvages_files);
  options_ = options;
  fold_.set_hash_rule(options.hash_rule);
  if (options.is_scratch) return open_empty();
  if (std::string why = folder().prepare(); !why.empty()) return why;
  const int64_t written_ms = options.replaces_damaged ? folder().written_ms() : 0;
  std::string why = open_checked(salvager);
  if (!options.replaces_damaged) return why;
  if (is_corrupt(why) && salvager != nullptr && !options.salvages_files) {
    files_.reset();
    options_.salvages_files = true;
    why = open_checked(salvager);
  }
  if (why.empty()) folder().forget_end();
  if (!is_corrupt(why)) return why;
  files_.reset();
  options_.salvages_files = false;
  others_.clear();
  KeepsData files(options);
  const std::string failure = while_locked(
      files, options.path, [&] { return folder().set_aside(options.salvage_path, written_ms); });
  if (!failure.empty()) return why + "; " + failure;
  repairs_ = {};
  repairs_.store = std::move(why);
  return open_intact();
}

std::string RocksStore::open_checked(const Salvager* salvager) {
  if (std::string why = open_or_salvage(); !why.empty()) return why;
  // An unfinished successor may have the only sound copy of some keys. The rest only takes space.
  if (!folder().has_better_successor()) (void)folder().tidy_up();
  if (std::exchange(options_.salvages_files, false)) return salvage_files(*salvager);
  // All of them are read again right afterwards.
  return options_.replaces_damaged ? verify_files(DataFile::Cache::kUsed) : "";
}

std::string RocksStore::verify_files(DataFile::Cache cache, const std::atomic<bool>& stop) const {
  for (const DataFile& file : data_files()) {
    std::string why = file.verify(cache, stop);
    if (!why.empty() && has_file(file)) return why;
  }
  return {};
}

std::string RocksStore::open_or_salvage() {
  // RocksDB would take a damaged list for a shorter one, and delete the files that it lacks.
  if (std::string why = find_list_damage(options_.path); !why.empty()) return why;
  std::string damage = open_intact();
  if (damage.empty() || options_.salvage_path.empty()) return damage;
  // The last process may have ended while it salvaged.
  if (!blames_logs(options_.path, damage) && !lacks_writes()) return damage;
  if (std::string why = salvage_logs(); !why.empty()) return why;
  repairs_.log = std::move(damage);
  return open_intact();
}

std::string RocksStore::open_intact() {
  std::string why = find_damaged_log(options_.path, LogPart::kLastBlock);
  had_torn_write_ = why.empty() && has_torn_write(options_.path);
  return why.empty() ? open_files() : why;
}

std::string RocksStore::salvage_logs() {
  std::string why = open_files(/*salvages=*/true);
  files_.reset();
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
  files->env = rocksdb::NewCompositeEnv(keeps_data);
  options.env = files->env.get();
  std::vector<rocksdb::ColumnFamilyDescriptor> families{
      {rocksdb::kDefaultColumnFamilyName, options}};
  if (!options_.is_scratch) {
    options.listeners.push_back(files->failure = std::make_shared<RocksFailure>());
    std::string why = while_locked(*keeps_data, options_.path, [&] {
      std::string failure = add_families(options, options_.path, &families);
      if (!failure.empty()) return failure;
      return salvages ? cut_damaged_logs(options_) : prepare_logs(options_.path);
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
    if (std::string why = open_log(*files, salvages); !why.empty()) return why;
  }
  if (std::string why = keeps_data->note_open(*db); !why.empty()) return why;
  if (!options_.is_scratch) {
    // After a failed sync, a loss of power may still shorten the log.
    note_opened(options_.path, sync_failed_.load() ? 1 : files->checkpointer->log_end());
  }
  files_ = std::move(files);
  return {};
}

std::string RocksStore::open_log(Files& files, bool salvages) {
  files.segments = options_.segments(options_.path);
  files.checkpoints =
      std::make_unique<RocksCheckpoints>(*files.db, fold_, *files.failure, options_.buffer_bytes);
  uint64_t checkpoint = 0;
  std::string why = files.checkpoints->read_end(nullptr, &checkpoint);
  if (why.empty()) why = begin_own_log(files, checkpoint, salvages);
  if (!why.empty()) return why;
  using enum LogEnd::Kind;
  Replay replay = replay_log(*files.segments, checkpoint, options_.hash_rule);
  LogEnd& end = replay.end;
  if (end.kind != kUnreadable && end.next < opened_log_end(options_.path)) end.kind = kDamaged;
  why = failure_of(end);
  if (replay.begins_later) return why + ", and " + std::string(kLogBeginsLater);
  if (!why.empty() && !(salvages && end.kind == kDamaged)) return why;
  had_torn_write_ |= end.kind == kTorn || end.kind == kTornEarly;
  had_early_tear_ |= end.kind == kTornEarly;
  files.checkpointer =
      std::make_unique<Checkpointer>(*files.segments, *files.checkpoints, options_.buffer_bytes);
  return files.checkpointer->open(std::move(replay), sync_failed_.load());
}

std::string RocksStore::open_empty() {
  // An attempt that fails may have removed the folder.
  std::string why = folder().make();
  // With its default options RocksDB writes a log, and aborts if the disk refuses that.
  if (why.empty())
    why = refusal_of(rocksdb::DestroyDB(options_.path, record_options(options_, fold_)));
  return why.empty() ? open_files() : why;
}

std::string RocksStore::reopen() {
  if (files_ != nullptr && !files_->checkpointer->log_failure().empty()) sync_failed_.store(true);
  files_.reset();
  refusal_ = folder().prepare();
  if (refusal_.empty()) refusal_ = open_files();
  // Opening syncs the log, too.
  if (!refusal_.empty()) sync_failed_.store(true);
  return refusal_;
}

}  // namespace dyno
