// SPDX-License-Identifier: Apache-2.0
#include "src/storage/snapshots.h"

#include <fcntl.h>
#include <stdio.h>

#include <cerrno>
#include <fstream>
#include <map>
#include <optional>
#include <system_error>
#include <utility>

#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/disk/store/folder.h"
#include "engine/disk/store/rocks_data_file.h"
#include "engine/disk/store/rocks_store.h"
#include "engine/disk/store/store_damage.h"
#include "protocol/number.h"
#include "src/config/member_record.h"
#include "src/os/named_thread.h"
#include "src/stats/log.h"
#include "src/storage/log/record_names.h"
#include "src/storage/log/write_log.h"
#include "src/storage/scrub/scrubber.h"
#include "src/storage/snapshot_part.h"

namespace dyno {
namespace {

// The suffix of a snapshot's name while it is being made, and while it is being replaced.
constexpr std::string_view kUnfinished = ".new";
constexpr std::string_view kReplaced = ".old";
// How long a snapshot waits for earlier writes.
constexpr int64_t kSnapshotDrainMs = 10'000;
// And how long for a disk that has failed: somebody may just have made room on it.
constexpr int64_t kSnapshotRecoveryMs = 2'000;

// For file systems that cannot exchange two names, such as NFS. A crash in between leaves the old
// snapshot under a hidden name.
std::error_code replace_in_steps(const std::filesystem::path& fresh,
                                 const std::filesystem::path& wanted) {
  const std::filesystem::path aside = std::filesystem::path(fresh).replace_extension(kReplaced);
  std::error_code error;
  std::filesystem::remove_all(aside, error);
  if (!error) std::filesystem::rename(wanted, aside, error);
  if (error) return error;
  std::filesystem::rename(fresh, wanted, error);
  std::error_code next_error;
  std::filesystem::rename(aside, error ? wanted : fresh, next_error);
  return error ? error : next_error;
}

// Puts `fresh` in the place of `wanted`, which is never incomplete. The old one is then at `fresh`.
std::error_code put_in_place(const std::filesystem::path& fresh,
                             const std::filesystem::path& wanted) {
  std::error_code error;
  const bool replaces = std::filesystem::exists(wanted, error);
  if (error) return error;
  if (::renameat2(AT_FDCWD, fresh.c_str(), AT_FDCWD, wanted.c_str(),
                  replaces ? RENAME_EXCHANGE : 0) != 0) {
    if (!replaces || errno != EINVAL) return {errno, std::generic_category()};
    error = replace_in_steps(fresh, wanted);
  }
  return error ? error : sync_name(wanted);
}

// After the data, so that it is not older. See src/config/member_record.h.
std::error_code copy_membership(const std::filesystem::path& from,
                                const std::filesystem::path& to) {
  std::error_code error;
  if (!std::filesystem::exists(from / kMemberFile, error)) return error;
  std::filesystem::copy_file(from / kMemberFile, to / kMemberFileOfSnapshot, error);
  return error ? error : sync_path(to / kMemberFileOfSnapshot, O_RDONLY);
}

std::error_code write_mark(const std::filesystem::path& path, std::string_view text) {
  std::ofstream file(path);
  file << text;
  file.close();
  return file ? sync_path(path, O_RDONLY) : std::error_code(errno, std::generic_category());
}

std::filesystem::path unfinished_path(const std::filesystem::path& folder, std::string_view name) {
  return folder / ("." + std::string(name).append(kUnfinished));
}

// Removes what is left of snapshots that a process did not finish: it would keep old files on disk.
// No finished snapshot has such a name.
std::string remove_unfinished(const std::filesystem::path& folder) {
  const auto [paths, failure] = files_in(folder);
  for (const std::filesystem::path& path : paths) {
    const std::string name = path.filename();
    std::error_code error;
    if (name.starts_with('.') && name.ends_with(kUnfinished))
      std::filesystem::remove_all(path, error);
    if (error) return error.message();
  }
  return failure;
}

}  // namespace

int64_t Snapshots::change_count() {
  return sum_stats([](ThreadStats& each) { return each.changes.get(); });
}

std::string Snapshots::open(int64_t started_ms) {
  std::string text;
  if (std::string why = store_.get(record_names::kSaved, &text); !why.empty()) return why;
  const std::optional<int64_t> saved_ms = parse_int64(text);
  const std::lock_guard lock(mutex_);
  state_.saved_ms = saved_ms.value_or(started_ms);
  return saved_ms ? std::string() : write_saved(started_ms);
}

void Snapshots::finish() {
  constexpr int64_t kPatienceUs = 3'000'000;
  gives_up_us_.store(monotonic_us() + kPatienceUs);
  std::unique_lock lock(mutex_);
  if (part_ != nullptr) part_->cancel("the node shuts down");
  lock.unlock();
  if (thread_.joinable()) thread_.join();
}

std::string Snapshots::make(std::string_view name) {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(state_.is_running, true)) return "a snapshot is under way";
    state_.began_us = monotonic_us();
  }
  return run(name, nullptr);
}

std::string Snapshots::begin(std::string_view name, std::shared_ptr<SnapshotPart> part) {
  const std::lock_guard lock(mutex_);
  if (state_.is_running) return "Background save already in progress";
  // The last snapshot's thread does not take the lock again.
  if (thread_.joinable()) thread_.join();
  thread_ = try_thread("snapshot", [this, wanted = std::string(name), part] {
    const std::string why = run(wanted, part.get());
    if (!why.empty()) log_.write(LogLevel::kWarning, "a snapshot failed", {{"error", why}});
    if (part != nullptr) part->end(why);
  });
  if (part != nullptr && thread_.joinable()) part_ = std::move(part);
  state_.began_us = monotonic_us();
  state_.is_running = thread_.joinable();
  return state_.is_running ? "" : state_.failure = "the system refuses a thread for the snapshot";
}

std::shared_ptr<SnapshotPart> Snapshots::find_part(std::string_view id) const {
  const std::lock_guard lock(mutex_);
  return part_ != nullptr && part_->order().id == id ? part_ : nullptr;
}

std::string Snapshots::remove(std::string_view name) {
  const std::filesystem::path hidden = unfinished_path(folder_, name);
  std::error_code error;
  if (std::filesystem::exists(path_of(name), error)) {
    // No half of it may keep the name.
    std::filesystem::rename(path_of(name), hidden, error);
    if (!error) error = sync_name(hidden);
    if (!error) std::filesystem::remove_all(hidden, error);
  }
  return error ? error.message() : "";
}

Snapshots::State Snapshots::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

std::string Snapshots::run(std::string_view name, SnapshotPart* part) {
  const int64_t changes = change_count();
  std::string why = copy_to(name, part);
  scrubber_.note_failure(why);
  const int64_t now_ms = unix_time_ms();
  // The snapshot exists even if the disk does not take this record.
  if (why.empty()) (void)write_saved(now_ms);
  const std::lock_guard lock(mutex_);
  state_.is_running = false;
  state_.failure = why;
  if (!why.empty()) return why;
  state_.saved_ms = now_ms;
  state_.took_ms = (monotonic_us() - state_.began_us) / 1000;
  state_.changes = changes;
  ++state_.count;
  return {};
}

std::string Snapshots::drain() {
  // Otherwise the copy of a node that has just been filled would count as older than any other.
  writes_.append_known();
  bool is_written = !writes_.is_failing() && writes_.drain(kSnapshotDrainMs);
  if (!is_written && writes_.has_failed()) is_written = writes_.drain(kSnapshotRecoveryMs);
  return is_written ? "" : "the disk does not take what was written";
}

std::string Snapshots::copy_store(const std::filesystem::path& to, SnapshotPart* part) {
  using Step = SnapshotPart::Step;
  if (part == nullptr) return store_.snapshot(to.string());
  std::string why = part->await(Step::kFreeze);
  if (why.empty()) why = drain();
  if (why.empty()) why = store_.snapshot(to.string(), [part] { part->note_done(Step::kFreeze); });
  return why.empty() ? part->order().objection() : why;
}

std::string Snapshots::copy_to(std::string_view name, SnapshotPart* part) {
  namespace fs = std::filesystem;
  if (std::string why = refusal_(); !why.empty()) return why;
  if (std::string why = drain(); !why.empty()) return why;
  const fs::path fresh = unfinished_path(folder_, name);
  std::error_code error = make_folder(folder_);
  if (error) return error.message();
  if (std::string why = remove_unfinished(folder_); !why.empty()) return why;
  fs::create_directory(fresh, error);
  std::string why = error ? error.message() : copy_store(fresh / "db", part);
  if (why.empty() && (error = copy_membership(folder_.parent_path(), fresh))) why = error.message();
  const std::string manifest = part == nullptr ? "" : part->order().manifest;
  if (why.empty() && (error = write_mark(fresh / kMark, manifest))) why = error.message();
  // RocksDB renames its copy, and does not sync the new name.
  if (why.empty() && (error = sync_folder(fresh))) why = error.message();
  if (why.empty()) why = find_list_damage(fresh / "db");
  if (why.empty()) why = verify(fresh / "db", name);
  if (why.empty() && part != nullptr) why = part->await(SnapshotPart::Step::kKeep);
  if (why.empty() && (error = put_in_place(fresh, path_of(name)))) why = error.message();
  fs::remove_all(fresh, error);
  return why;
}

std::string Snapshots::verify(const std::filesystem::path& fresh, std::string_view name) const {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path old = folder_ / name / "db";
  const bool reads_all = name == kSavedName;
  if (!reads_all && !fs::exists(old, error) && !error) return {};
  const auto [files, failure] = files_in(fresh);
  std::map<fs::path, std::string> checksums;
  for (const auto& [path, sum] : store_.data_files()) checksums[fs::path(path).filename()] = sum;
  for (const fs::path& file : files) {
    if (monotonic_us() > gives_up_us_.load()) return "the node shuts down";
    if (file.extension() != ".sst") continue;
    if (!reads_all && fs::equivalent(file, old / file.filename(), error)) continue;
    const DataFile data{file, checksums[file.filename()]};
    if (std::string why = data.verify(); !why.empty()) return why;
  }
  return failure;
}

std::string Snapshots::write_saved(int64_t saved_ms) {
  RocksStore::Batch batch;
  batch.put(record_names::kSaved, std::to_string(saved_ms));
  return store_.write(batch, false);
}

}  // namespace dyno
