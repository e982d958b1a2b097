// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/export/rdb_saver.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "engine/base/system_clock.h"
#include "engine/disk/store/folder.h"
#include "src/config/transfer_values.h"
#include "src/os/named_thread.h"
#include "src/stats/audit_log.h"
#include "src/transfer/export/rdb_export.h"
#include "src/transfer/formats/compressed_source.h"
#include "src/transfer/formats/known_rdb.h"

namespace dyno {
namespace {

// CONFIG SET dbfilename must not be a way to destroy any other file.
bool is_other_than_rdb(const std::filesystem::path& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error) || path.extension() == ".rdb") return false;
  FileSource file(path);
  return !file.error().empty() || (file.fill() && !file.unread().starts_with("REDIS") &&
                                   !file.unread().starts_with("VALKEY") &&
                                   !file.unread().starts_with(CompressedSource::kMagic));
}

// The first field of such a file is dyno-ver.
bool is_written_by_dyno(const std::filesystem::path& path) {
  constexpr size_t kHeadBytes = 32;
  FileSource file(path);
  return file.fill() &&
         file.unread().substr(0, kHeadBytes).find("dyno-ver") != std::string_view::npos;
}

// Returns the error.
std::string set_rdb_aside(const Log& log, const std::filesystem::path& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return "";
  const std::string kept = path.string() + (is_written_by_dyno(path) ? ".previous" : ".unused");
  std::filesystem::rename(path, kept, error);
  if (error) return "cannot rename " + path.string() + ": " + error.message();
  log.write(LogLevel::kWarning, "the old RDB file is kept, since the node may lack its data",
            {{"file", kept}});
  return "";
}

}  // namespace

RdbSaver::RdbSaver(const TransferContext& context, std::function<std::string()> refusal)
    : context_(context), refusal_(std::move(refusal)) {}

void RdbSaver::start(bool is_from_file) {
  is_from_file_.store(is_from_file);
  {
    const std::lock_guard lock(mutex_);
    is_started_ = true;
    saved_us_ = monotonic_us();
    if (is_from_file) state_.changes = Snapshots::change_count();
  }
  follow_rules();
}

void RdbSaver::stop() {
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  is_cancelled_.store(true);
  lock.unlock();
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void RdbSaver::follow_rules() {
  const std::lock_guard lock(mutex_);
  judge_writes();
  if (!is_started_ || is_stopping_ || context_.config.rdb.save.empty() || has_thread()) return;
  context_.warn("rdb.save has no effect: the system refuses a thread");
}

// As in Redis, the writes of a source go on.
void RdbSaver::judge_writes() const {
  const Config& config = context_.config;
  const bool refuses = has_failed_unseen_ && config.rdb.stops_writes && !config.rdb.save.empty() &&
                       context_.ring == nullptr && config.import.source.empty();
  context_.refusals.set_for_rdb(
      refuses ? "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to "
                "persist to disk. Commands that may modify the data set are disabled, because this "
                "instance is configured to report errors during writes if RDB snapshotting fails "
                "(stop-writes-on-bgsave-error option). Please check the Redis logs for details "
                "about the RDB error."
              : "");
}

bool RdbSaver::has_thread() {
  if (!thread_.joinable()) thread_ = try_thread("rdb-save", [this] { run(); });
  return thread_.joinable();
}

bool RdbSaver::is_in_use() const {
  const Config::Rdb& rdb = context_.config.rdb;
  if (!rdb.filename.empty() || !rdb.save.empty()) return true;
  if (rdb.is_expected && context_.ring == nullptr) return true;
  if (!context_.is_durable()) return is_from_file_.load();
  // Whoever copies the file after a SAVE takes it for fresh.
  std::error_code unknown;
  return std::filesystem::exists(rdb_path_of(context_.config), unknown);
}

std::string RdbSaver::save(Writers writers, WhenDone then) {
  if (std::string why = refusal_(); !why.empty()) return why;
  const std::lock_guard lock(mutex_);
  if (is_stopping_) return "ERR the node is shutting down";
  const bool ends = writers == Writers::kEnd;
  if (next_ || (state_.is_running && !ends)) return "ERR Background save already in progress";
  if (!has_thread()) return "ERR the system refuses a thread";
  is_cancelled_.store(state_.is_running);
  next_ = Job{writers, std::move(then)};
  if (!std::exchange(state_.is_running, true)) state_.began_us = monotonic_us();
  wake_.notify_one();
  return "";
}

Snapshots::State RdbSaver::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

bool RdbSaver::is_due() const {
  constexpr int64_t kRestAfterFailureUs = 5'000'000;
  const int64_t now_us = monotonic_us();
  if (!state_.failure.empty() && now_us - state_.began_us < kRestAfterFailureUs) return false;
  const int64_t changes = Snapshots::change_count() - state_.changes;
  const auto rules = parse_save_rules(context_.config.rdb.save.get());
  return rules && !has_ended() && std::ranges::any_of(*rules, [&](const SaveRule& rule) {
           return changes >= rule.changes && (now_us - saved_us_) / 1'000'000 >= rule.seconds;
         });
}

void RdbSaver::run() {
  std::unique_lock lock(mutex_);
  while (!is_stopping_) {
    if (!next_ && !(is_started_ && is_due() && refusal_().empty())) {
      wake_.wait_for(lock, std::chrono::milliseconds(250));
      continue;
    }
    const Job job = std::exchange(next_, std::nullopt).value_or(Job{});
    is_cancelled_.store(false);
    state_.is_running = true;
    state_.began_us = monotonic_us();
    const int64_t changes = Snapshots::change_count();
    lock.unlock();
    const std::string error = run_job(job.writers);
    lock.lock();
    state_.is_running = next_.has_value();
    state_.took_ms = (monotonic_us() - state_.began_us) / 1000;
    state_.failure = error;
    const bool is_unseen = job.writers == Writers::kGoOn && !is_cancelled_.load();
    has_failed_unseen_ = !error.empty() && (has_failed_unseen_ || is_unseen);
    judge_writes();
    if (error.empty()) {
      saved_us_ = monotonic_us();
      state_.saved_ms = unix_time_ms();
      state_.changes = changes;
      ++state_.count;
    }
    lock.unlock();
    if (job.then) job.then(error);
    lock.lock();
  }
}

std::string RdbSaver::run_job(Writers writers) {
  ClientPause& pause = context_.pause;
  // A CLIENT PAUSE of all commands would hold back the export too.
  if (writers == Writers::kEnd) pause.end();
  const bool pauses = writers == Writers::kEnd && context_.ring == nullptr && !pause.is_on();
  if (pauses) pause.begin(INT64_MAX, /*all=*/false);
  std::string error = write_file();
  if (error.empty() && writers == Writers::kEnd) has_ended_.store(true);
  if (pauses && !has_ended()) pause.end();
  if (!error.empty()) {
    context_.log.write(LogLevel::kWarning, "the RDB file was not written",
                       {{"file", rdb_path_of(context_.config)}, {"reason", error}});
  }
  AuditLog(context_.log)
      .write_end(AuditTopic::kExport, "RDB file", rdb_path_of(context_.config), error);
  return error;
}

bool RdbSaver::may_be_only_copy(const std::filesystem::path& path) const {
  if (keeps_old_file_.load()) return true;
  if (is_from_file_.load() || state().count != 0) return false;
  return !context_.is_durable() || !is_written_by_dyno(path);
}

std::string RdbSaver::write_file() {
  const std::filesystem::path path = rdb_path_of(context_.config);
  if (is_other_than_rdb(path)) return path.string() + " exists, and is no RDB file";
  if (const std::error_code error = make_folder(path.parent_path())) {
    return "cannot make " + path.parent_path().string() + ": " + error.message();
  }
  const std::filesystem::path fresh =
      path.parent_path() / ("temp-" + std::to_string(::getpid()) + ".rdb");
  FileSink file(fresh, FileSink::Open::kEmptied);
  RdbExportResult result = export_rdb(context_, file, /*only_functions=*/false,
                                      [this] { return !is_cancelled_.load(); });
  // A new snapshot of the source may have begun meanwhile.
  if (result.error.empty()) result.error = refusal_();
  if (result.error.empty() && may_be_only_copy(path)) {
    result.error = file.flush() ? set_rdb_aside(context_.log, path) : file.error();
    if (result.error.empty()) keeps_old_file_.store(false);
  }
  if (result.error.empty() && context_.is_durable()) {
    result.error = file.flush() ? KnownRdb(context_.config).note(fresh) : file.error();
  }
  if (result.error.empty() && !file.replace(path)) result.error = file.error();
  std::error_code ignored;
  std::filesystem::remove(fresh, ignored);
  if (!result.error.empty()) return result.error;
  context_.log.write(LogLevel::kNotice, "the RDB file was written",
                     {{"file", path},
                      {"keys", std::to_string(result.keys)},
                      {"bytes", std::to_string(file.size())}});
  return "";
}

}  // namespace dyno
