// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/import/startup_load.h"

#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/disk/store/folder.h"
#include "engine/maintenance/evictor.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"
#include "src/transfer/formats/known_rdb.h"
#include "src/transfer/import/file_import.h"
#include "src/transfer/import/parallel_load.h"

namespace dyno {
namespace {

constexpr std::string_view kAppendOnlyNames[] = {"appendonlydir", "appendonly.aof"};

// The store while an RDB file is being loaded in its place.
constexpr std::string_view kFormerStore = "db.former";

bool path_exists(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

}  // namespace

std::filesystem::path StartupLoad::folder() const {
  return context_.config.storage.path.get();
}

std::filesystem::path StartupLoad::mark_path() const {
  return folder() / "LOADING";
}

std::string StartupLoad::begin_restore() {
  std::error_code error;
  std::filesystem::rename(folder() / "db", folder() / kFormerStore, error);
  path_ = rdb_path_of(context_.config);
  return error ? "cannot rename " + (folder() / "db").string() + ": " + error.message() : "";
}

std::string StartupLoad::undo_restore() const {
  if (!path_exists(folder() / kFormerStore)) return "";
  std::error_code error;
  std::filesystem::remove_all(folder() / "db", error);
  if (!error) std::filesystem::remove(mark_path(), error);
  if (!error) error = sync_name(mark_path());
  if (!error) std::filesystem::rename(folder() / kFormerStore, folder() / "db", error);
  return error ? "cannot put " + (folder() / kFormerStore).string() + " back: " + error.message()
               : "";
}

std::string StartupLoad::end_restore() const {
  if (!path_exists(folder() / kFormerStore)) return "";
  const std::filesystem::path kept =
      folder() / ("before-restore-" + std::to_string(unix_time_ms()));
  std::error_code error = make_folder(kept);
  if (!error) std::filesystem::rename(folder() / kFormerStore, kept / "db", error);
  if (!error) error = sync_name(kept);
  if (error) return "cannot make " + kept.string() + ": " + error.message();
  context_.log.write(LogLevel::kWarning,
                     "the RDB file has replaced the node's data, which is kept until you delete it",
                     {{"file", path_}, {"kept", kept}});
  return "";
}

void StartupLoad::choose_file() {
  const std::filesystem::path rdb = rdb_path_of(context_.config);
  const bool takes_log =
      context_.is_durable() && !(context_.config.storage.prefers_rdb && path_exists(rdb));
  for (const std::string_view name : kAppendOnlyNames) {
    if (path_.empty() && takes_log && path_exists(folder() / name)) path_ = folder() / name;
  }
  if (path_.empty() && path_exists(rdb)) path_ = rdb;
  began_empty_ = path_.empty();
  name_unused_files(path_.empty() ? "rdb.filename does not name it"
                                  : path_.filename().string() + " is loaded instead");
}

std::optional<std::string> StartupLoad::prepare() {
  if (context_.ring != nullptr) {
    name_unused_files("a node of a ring loads no file");
    return std::nullopt;
  }
  const bool is_durable = context_.is_durable();
  if (std::string why = is_durable ? undo_restore() : ""; !why.empty()) return why;
  has_remains_ = is_durable && path_exists(mark_path());
  const KnownRdb known(context_.config);
  if (!is_durable || has_remains_ || files_in(folder() / "db").files.empty()) {
    choose_file();
  } else if (known.is_to_be_restored()) {
    if (std::string why = begin_restore(); !why.empty()) return why;
  } else {
    // The rules keep an RDB file there.
    if (context_.config.rdb.save.empty() || !context_.config.storage.prefers_rdb) {
      name_unused_files("the node has data of its own");
    }
    if (const std::string why = known.note(); !why.empty()) context_.warn(why);
  }
  if (is_durable && began_empty_) static_cast<void>(known.note());  // The store says what is wrong.
  if (!is_needed()) return std::nullopt;
  context_.mode.set(ReplicaMode::State::kLoading);
  if (!context_.is_durable()) return std::nullopt;
  std::error_code error = sync_path(mark_path(), O_WRONLY | O_CREAT);
  if (!error) error = sync_name(mark_path());
  if (error) return "cannot write to " + mark_path().string() + ": " + error.message();
  return std::nullopt;
}

void StartupLoad::name_unused_files(std::string_view reason) const {
  const std::filesystem::path named = rdb_path_of(context_.config);
  for (const std::filesystem::path& file : files_in(context_.config.storage.path.get()).files) {
    const bool is_of_redis = file == named || file.extension() == ".rdb" ||
                             std::ranges::count(kAppendOnlyNames, file.filename().string()) != 0;
    if (!is_of_redis || file == path_) continue;
    const bool needs_appendonly =
        context_.ring == nullptr && !context_.is_durable() && file.extension() != ".rdb";
    const std::string why(needs_appendonly ? "it is loaded only with appendonly yes" : reason);
    context_.log.write(LogLevel::kWarning,
                       "a file of Redis is unused; dyno-server --import adds it",
                       {{"file", file}, {"reason", why}});
  }
}

void StartupLoad::begin() {
  began_us_.store(monotonic_us());
  thread_ = start_thread("rdb-load", [this] {
    error_ = load();
    AuditLog(context_.log).write_end(AuditTopic::kRestore, "start from a file", path_, error_);
    is_done_.store(true);
  });
}

std::string StartupLoad::finish() {
  is_interrupted_.store(true);
  if (thread_.joinable()) thread_.join();
  return error_;
}

std::optional<StartupLoad::Progress> StartupLoad::progress() const {
  if (began_us_.load() == 0 || is_done()) return std::nullopt;
  return Progress{began_us_.load(), loaded_bytes_.load(), total_bytes_.load()};
}

bool StartupLoad::note_progress(uint64_t bytes) {
  loaded_bytes_.store(bytes, std::memory_order_relaxed);
  return !is_interrupted_.load(std::memory_order_relaxed);
}

std::string StartupLoad::load() {
  Omissions omissions(context_.config.import.skip_unknown, "import.skip_unknown",
                      [this](const std::string& text) { context_.warn(text); });
  const bool has_disk = context_.config.storage.mode != StorageMode::kOff;
  if (std::string error = has_disk ? load_as_client(omissions) : load_into_memory(omissions);
      !error.empty()) {
    return error;
  }
  if (context_.is_durable()) {
    std::string why = end_restore();
    if (why.empty()) why = KnownRdb(context_.config).note();
    if (!why.empty()) return why;
    std::error_code error;
    std::filesystem::remove(mark_path(), error);
    if (!error) error = sync_name(mark_path());
    if (error) return "cannot remove " + mark_path().string() + ": " + error.message();
  }
  context_.log.write(LogLevel::kNotice,
                     path_.empty() ? "the remains of a failed load are deleted" : "data loaded",
                     {{"file", path_},
                      {"keys", std::to_string(Evictor::count_keys(/*volatile_only=*/false))},
                      {"ms", std::to_string((monotonic_us() - began_us_.load()) / 1000)}});
  return "";
}

std::string StartupLoad::load_into_memory(Omissions& omissions) {
  FileSource file(path_);
  total_bytes_.store(file.size());
  const std::string error = load_in_parallel(
      context_, file, omissions, [this](uint64_t bytes) { return note_progress(bytes); });
  if (error == kRdbHasCommands) {
    has_remains_ = true;
    return load_as_client(omissions);
  }
  if (!error.empty()) return path_.string() + ": " + error;
  const int64_t evicted = sum_stats([](ThreadStats& each) { return each.evicted_keys.get(); });
  if (evicted != 0) context_.warn(eviction_warning(evicted));
  return "";
}

// A client's writes wait for the disk, and make room in memory.
std::string StartupLoad::load_as_client(Omissions& omissions) {
  FileImport files;
  Omissions unheard(context_.config.import.skip_unknown, "import.skip_unknown", [](const auto&) {});
  std::string error = path_.empty() ? "" : files.open(path_);
  total_bytes_.store(files.size());
  if (error.empty()) error = files.check(unheard, [this](uint64_t) { return note_progress(0); });
  if (const uint64_t torn = files.drop_torn_end(); torn != 0) {
    context_.log.write(LogLevel::kWarning,
                       "the append-only file ends within a command or transaction, which is left "
                       "out as aof-load-truncated says",
                       {{"file", path_}, {"bytes", std::to_string(torn)}});
  } else if (!error.empty()) {
    return error;
  }
  ServerLink node([this] { return !is_interrupted_.load(); });
  node.adopt(context_.connect());
  Importer importer(node, context_.executor.commands(),
                    {.holds_deadlines = files.command_count() != 0, .owns_all_data = true},
                    omissions, [this](const std::string& text) { context_.warn(text); });
  if (!importer.begin() || (has_remains_ && !importer.forget_source())) {
    return importer.failure().why;
  }
  error = files.run(importer, [this](uint64_t bytes) { return note_progress(bytes); });
  if (!error.empty()) return error;
  return importer.release_deadlines() && importer.finish() ? "" : importer.failure().why;
}

}  // namespace dyno
