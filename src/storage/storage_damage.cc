// SPDX-License-Identifier: Apache-2.0
//
// What a node (storage.h) does about the damage that it finds at its start. One with replicas keeps
// what it can, unasked, and gets the rest from them. Any other loses data by that, and needs
// storage.salvage.
#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include "engine/disk/store/folder.h"
#include "engine/disk/store/restore_detector.h"
#include "src/os/process_memory.h"
#include "src/storage/log/record_names.h"
#include "src/storage/scrub/given_up_keys.h"
#include "src/storage/storage.h"

namespace dyno {
namespace {

constexpr std::string_view kOnlyCopy =
    "no replica had the data that was set aside in damaged/db: salvage it, or move that folder "
    "away";

bool has_kept_store(const std::string& folder) {
  return std::ranges::any_of(files_in(folder).files, [](const std::filesystem::path& each) {
    return each.filename().string().starts_with(Scrubber::kKeptPrefix);
  });
}

}  // namespace

std::string Storage::damaged_path() const {
  return context_.config.storage.path.get() + "/damaged";
}

std::string Storage::open_store(RocksStore::Options options) {
  const bool is_asked = context_.config.storage.salvage;
  if (has_replicas() || is_asked) options.salvage_path = damaged_path();
  options.replaces_damaged = has_replicas();
  options.salvages_files = is_asked;
  options.note_compaction = note_passing_work;
  options.note_failure = [this](const std::string& why) {
    if (scrubber_) scrubber_->note_failure(why);
  };
  GivenUpKeys given_up(context_.log);
  // Copies must not pile up while nobody looks.
  const bool keeps = is_asked || StoreFolder(options.path).has_better_successor() ||
                     !has_kept_store(damaged_path());
  const RocksStore::Salvager salvager{
      .begin = [this](RocksStore::Batch* added) { return begin_salvage(added); },
      .give_up = [&](const RecordKey& key) { given_up.add(key); },
      .keep_path = keeps ? Scrubber::new_keep_path(damaged_path()) : ""};
  auto restores = std::make_unique<RestoreDetector>(options.path);
  if (std::string why = restores->inspect(); !why.empty()) return why;
  if (std::string why = store_.open(options, &salvager); !why.empty()) return why;
  restores_ = std::move(restores);
  restores_->begin();
  if (!has_replicas() || is_asked) store_.note_repaired();
  kept_.lacks_writes = store_.lacks_writes();
  kept_.had_early_tear = store_.had_early_tear();
  log_repairs(options.path, salvager.keep_path, given_up.count());
  return {};
}

std::string Storage::begin_salvage(RocksStore::Batch* added) {
  std::string why = check_identity();
  std::string bytes;
  for (const std::string& name : record_names::all()) {
    if (why.empty()) why = store_.get(name, &bytes);
  }
  // The entries are kept in any case. Without these, the node only takes its own ones for
  // undecided.
  Records of_logs;
  (void)store_.get_passing(&of_logs);
  added->put(record_names::kHoles, "1");
  return why;
}

void Storage::log_repairs(const std::string& path, const std::string& keep_path,
                          uint64_t given_up) const {
  const RocksStore::Repairs& repairs = store_.repairs();
  const Log& log = context_.log;
  if (!repairs.store.empty()) {
    log.write(LogLevel::kWarning,
              "the data on disk was damaged: it is set aside, and copied from the replicas",
              {{"error", repairs.store}, {"copy", damaged_path()}});
  } else if (!repairs.log.empty()) {
    log.write(LogLevel::kWarning, "the log was damaged: the writes from the damage on are dropped",
              {{"error", repairs.log}, {"copy", damaged_path()}});
  } else if (store_.had_torn_write()) {
    log.write(LogLevel::kNotice, "the log ended with an unfinished write: it is dropped",
              {{"path", path}});
  }
  if (!repairs.data_file.empty()) {
    log.write(LogLevel::kWarning,
              "a data file was damaged: the keys of its damaged blocks are lost, named here or not",
              {{"error", repairs.data_file},
               {"slots", std::to_string(repairs.slots)},
               {"values_given_up", std::to_string(given_up)},
               {"copy", keep_path.empty() ? "none" : keep_path}});
  }
  if (!kept_.lacks_writes) return;
  log.write(LogLevel::kWarning,
            "this node has lost writes, and serves when it has compared its data with "
            "all other racks; with storage.salvage it does not wait for absent ones");
}

// Data is as old as the oldest that it was filled from: see
// ring/repair/completeness/completeness.h.
bool Storage::is_only_copy_aside() const {
  if (is_alone()) return false;
  const RingListener& ring = *context_.ring;
  const SharedView view = ring.view();
  const int64_t ended_ms = StoreFolder(damaged_path() + "/db").ended_ms();
  return ended_ms != 0 && view->nodes[ring.self()].may_read() && stamp_ms(view->born) > ended_ms;
}

std::string Storage::snapshot_refusal() const {
  return is_only_copy_aside() ? std::string(kOnlyCopy) : scrubber_->figures().damage;
}

void Storage::look_at_damaged() {
  keeps_damaged_.store(!files_in(damaged_path()).files.empty());
  if (keeps_damaged_.load() && is_only_copy_aside() && !std::exchange(has_told_only_copy_, true)) {
    context_.log.write(LogLevel::kWarning, kOnlyCopy);
  }
}

// What the node has pulled, and its gaps, must be on disk before a successor may trust it.
void Storage::look_at_repair() {
  const RingListener& ring = *context_.ring;
  uint32_t missed = missed_epoch_.load();
  const SharedView view = ring.view();
  if (!view->nodes[ring.self()].may_read() || view->epoch->epoch() < missed || log_->is_failing())
    return;
  log_->append_known();
  if (!log_->drain(kDrainMs)) return;
  RocksStore::Batch batch;
  batch.erase(record_names::kHoles);
  if (const std::string why = store_.write(batch, /*sync=*/true); !why.empty()) {
    return log_->report_failure(why);
  }
  store_.note_repaired();
  kept_.lacks_writes = kept_.has_holes = false;
  missed_epoch_.compare_exchange_strong(missed, 0);
}

}  // namespace dyno
