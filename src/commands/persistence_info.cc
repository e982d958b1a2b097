// SPDX-License-Identifier: Apache-2.0
#include "src/commands/persistence_info.h"

#include "engine/base/system_clock.h"
#include "engine/keyspace/keyspace.h"
#include "engine/memory/memory.h"
#include "src/backup/backups.h"
#include "src/clients/replica_mode.h"
#include "src/commands/info_section.h"
#include "src/peers/ring_node.h"
#include "src/storage/cold/scratch_values.h"
#include "src/storage/cold/spill.h"
#include "src/storage/disk_tier.h"
#include "src/storage/storage.h"
#include "src/transfer/transfers.h"

namespace dyno {
namespace {

int64_t seconds_since(int64_t began_us) {
  return (monotonic_us() - began_us) / 1'000'000;
}

void add_store(const RocksStore::Figures& store, Section& s) {
  s.add("storage_disk_bytes", store.disk_bytes);
  s.add("storage_log_bytes", store.log_bytes);
  s.add("storage_memory_bytes", store.memory_bytes);
  s.add("storage_compaction_debt_bytes", store.compaction_debt_bytes);
  s.add("storage_writes_delayed", store.is_delayed ? 1 : 0);
  s.add("storage_cache_hits", store.cache_hits);
  s.add("storage_cache_misses", store.cache_misses);
}

void add_storage(Storage& storage, const WriteLog::Figures& log, Section& s) {
  s.add("storage_queue_bytes", log.queue_bytes);
  s.add("storage_appended_bytes", log.appended_bytes);
  s.add("storage_batches", log.batches);
  s.add("storage_syncs", log.syncs);
  s.add("storage_sync_usec", storage.sync_us());
  s.add("storage_failures", log.failures);
  const Scrubber::Figures scrubbed = storage.scrubber().figures();
  s.add("storage_scrubs", scrubbed.scrubs);
  s.add("storage_rewrites", scrubbed.rewrites);
  s.add("storage_is_damaged", scrubbed.damage.empty() ? 0 : 1);
  s.add("storage_damage_obstacle", scrubbed.obstacle);
  s.add("storage_keeps_damaged", storage.keeps_damaged() ? 1 : 0);
  s.add("storage_dirty_slots", log.dirty_slots);
  s.add("storage_failing_since", log.failing_since_ms / 1000);
  s.add("storage_last_error", log.reason);
  s.add("storage_slots_read", storage.warm_up().slots_done());
  s.add("storage_keys_read", storage.warm_up().keys_read());
  s.add("storage_refused_records", storage.refused_records());
  add_store(storage.store_figures(), s);
}

void add_spill(Spill& spill, Section& s) {
  Spill::Figures figures = spill.figures();
  s.add("storage_cold_keys", Keyspace::cold_count());
  s.add("storage_values_moved", figures.moved);
  s.add("storage_moves_in_vain", figures.kept);
  s.add("storage_values_read", figures.read);
  s.add("storage_values_read_under_lock", figures.read_under_lock);
  s.add("storage_read_usec", figures.read_us);
  s.add("storage_read_usec_max", figures.read_us_max);
  s.add("storage_values_wanted", figures.wanted);
  s.add("storage_values_not_read", figures.read_failures);
  s.add("storage_keys_unreadable", spill.unreadable().size());
  s.add("storage_values_lost", spill.lost().last());
  s.add("storage_keys_to_restore", spill.lost().size());
  s.add("storage_is_stuck", figures.is_stuck ? 1 : 0);
  s.add("storage_paged_keys", figures.pager.values);
  s.add("storage_pages_written", figures.pager.written);
  s.add("storage_pages_read", figures.pager.read);
  s.add("storage_pages_read_under_lock", figures.pager.read_under_lock);
  s.add("storage_pages_disk_bytes", figures.pages.store.disk_bytes);
  s.add("storage_pages_buffer_bytes", figures.pages.store.memory_bytes);
  s.add("storage_pages_last_error", figures.pages.write_failure);
}

void add_scratch_values(const ScratchValues& values, Section& s) {
  ScratchValues::Figures figures = values.figures();
  s.add("storage_values_written", figures.written);
  s.add("storage_written_bytes", figures.written_bytes);
  s.add("storage_failures", figures.failures);
  s.add("storage_records_not_erased", figures.forgotten_lost);
  s.add("storage_failing_since", figures.failing_since_ms / 1000);
  s.add("storage_last_error", figures.write_failure);
  add_store(figures.store, s);
}

// Nobody knows the size of the data beforehand: it is estimated from the share of slots done.
void add_loading(const RingNode& ring, const DiskTier& disks, Section& s) {
  const bool reads = disks.is_reading();
  const double share =
      reads ? static_cast<double>(disks.storage()->warm_up().slots_done()) / kSlotCount
            : ring.loading().share();
  const int64_t taken_s = seconds_since(ring.loading().began_us());
  const int64_t bytes = memory::used_bytes();
  const auto whole = [share](int64_t part) {
    return share == 0 ? part : static_cast<int64_t>(static_cast<double>(part) / share);
  };
  s.add("loading_source", reads ? "disk" : "replicas");
  s.add("loading_start_time", unix_time_ms() / 1000 - taken_s);
  s.add("loading_total_bytes", whole(bytes));
  s.add("loading_loaded_bytes", bytes);
  s.add_number("loading_loaded_perc", "%.2f", 100 * share);
  // As in Redis, 1 stands for unknown.
  s.add("loading_eta_seconds", share == 0 ? 1 : whole(taken_s) - taken_s);
}

void add_file_loading(const StartupLoad::Progress& progress, Section& s) {
  const int64_t taken_s = seconds_since(progress.began_us);
  const double share = static_cast<double>(progress.loaded_bytes) /
                       static_cast<double>(std::max<uint64_t>(progress.total_bytes, 1));
  s.add("loading_source", "file");
  s.add("loading_start_time", unix_time_ms() / 1000 - taken_s);
  s.add("loading_total_bytes", progress.total_bytes);
  s.add("loading_loaded_bytes", progress.loaded_bytes);
  s.add_number("loading_loaded_perc", "%.2f", 100 * share);
  s.add("loading_eta_seconds",
        share == 0 ? 1 : static_cast<int64_t>(static_cast<double>(taken_s) * (1 - share) / share));
}

void add_backups(Backups::Status status, Section& s) {
  // In the order of Backups::Role.
  constexpr std::string_view kRoles[] = {"off", "standby", "recorder", "failing"};
  s.add("backup_role", kRoles[static_cast<size_t>(status.role)]);
  if (status.role == Backups::Role::kOff) return;
  s.add("backup_restorable_time", status.last_second);
  s.add("backup_is_failing", status.error.empty() ? 0 : 1);
  std::ranges::replace_if(
      status.error, [](char ch) { return ch == '\r' || ch == '\n'; }, ' ');
  if (!status.error.empty()) s.add("backup_error", status.error);
}

}  // namespace

Snapshots::State PersistenceInfo::backups() const {
  Storage* storage = parts_.disks.storage();
  Snapshots::State all = storage != nullptr ? storage->snapshots().state()
                                            : Snapshots::State{.saved_ms = parts_.started_ms};
  const Snapshots::State rdb = parts_.transfers.saver().state();
  if (rdb.began_us > all.began_us) {
    all.began_us = rdb.began_us;
    all.took_ms = rdb.took_ms;
  }
  all.is_running |= rdb.is_running;
  all.saved_ms = std::max({all.saved_ms, rdb.saved_ms, parts_.transfers.downloads().last_ms()});
  all.changes = std::max(all.changes, rdb.changes);
  all.count = std::max(all.count, rdb.count) + parts_.transfers.downloads().count();
  all.failure += rdb.failure;
  return all;
}

void PersistenceInfo::add(std::string* text) const {
  Storage* storage = parts_.disks.storage();
  const Snapshots::State saved = backups();
  const WriteLog::Figures log = storage != nullptr ? storage->log_figures() : WriteLog::Figures{};
  Section s(text, "Persistence");
  const RingNode* ring = parts_.ring;
  const bool is_loading = ring != nullptr && ring->is_loading();
  s.add("loading", is_loading || parts_.replica_mode.get() == ReplicaMode::State::kLoading ? 1 : 0);
  s.add("async_loading", ring == nullptr && parts_.disks.is_reading() ? 1 : 0);
  if (is_loading) add_loading(*ring, parts_.disks, s);
  if (const auto file = parts_.transfers.startup_load().progress()) add_file_loading(*file, s);
  s.add("current_cow_peak", int64_t{0});
  s.add("current_cow_size", int64_t{0});
  s.add("rdb_changes_since_last_save", Snapshots::change_count() - saved.changes);
  s.add("rdb_bgsave_in_progress", saved.is_running ? 1 : 0);
  s.add("rdb_last_save_time", saved.saved_ms / 1000);
  const int64_t exported_ms =
      std::max(parts_.transfers.saver().state().saved_ms, parts_.transfers.downloads().last_ms());
  s.add("rdb_last_export_time", exported_ms / 1000);
  s.add("rdb_last_bgsave_status", saved.failure.empty() ? "ok" : "err");
  s.add("rdb_last_bgsave_time_sec", saved.took_ms < 0 ? -1 : saved.took_ms / 1000);
  s.add("rdb_current_bgsave_time_sec", saved.is_running ? seconds_since(saved.began_us) : -1);
  s.add("rdb_saves", saved.count);
  s.add("rdb_last_cow_size", int64_t{0});
  s.add("aof_enabled", storage != nullptr ? 1 : 0);
  s.add("aof_rewrite_in_progress", storage != nullptr && storage->is_compacting() ? 1 : 0);
  s.add("aof_rewrite_scheduled", int64_t{0});
  const auto rewrites = storage != nullptr ? storage->compactions() : Storage::Compactions();
  s.add("aof_last_rewrite_time_sec", rewrites.took_ms < 0 ? -1 : rewrites.took_ms / 1000);
  s.add("aof_current_rewrite_time_sec",
        rewrites.began_us != 0 ? seconds_since(rewrites.began_us) : -1);
  s.add("aof_last_bgrewrite_status", rewrites.has_failed ? "err" : "ok");
  s.add("aof_rewrites", rewrites.count);
  s.add("aof_last_write_status", log.failing_since_ms != 0 ? "err" : "ok");
  s.add("aof_last_cow_size", int64_t{0});
  add_backups(parts_.backups.status(), s);
  if (storage != nullptr) add_storage(*storage, log, s);
  if (parts_.disks.spill() != nullptr) {
    s.add("storage_is_stalled", parts_.disks.is_stalled() ? 1 : 0);
    add_spill(*parts_.disks.spill(), s);
  }
  if (parts_.disks.scratch_values() != nullptr)
    add_scratch_values(*parts_.disks.scratch_values(), s);
}

}  // namespace dyno
