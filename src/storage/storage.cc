// SPDX-License-Identifier: Apache-2.0
#include "src/storage/storage.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/commands/function_dump.h"
#include "engine/commands/swap_keeper.h"
#include "engine/disk/store/restore_detector.h"
#include "engine/memory/memory.h"
#include "engine/types/data_type.h"
#include "src/clients/client.h"
#include "src/clients/key_slots.h"
#include "src/config/ring_membership.h"
#include "src/os/named_thread.h"
#include "src/os/process_memory.h"
#include "src/storage/cold/spill.h"
#include "src/storage/host/store_options.h"
#include "src/storage/log/record_names.h"
#include "src/storage/swapped_databases.h"
#include "src/storage/sync_probe.h"

namespace dyno {
namespace {

constexpr std::string_view kFormat = "format 1";
// A directory gets this one with its first stream, so that releases without streams refuse it.
constexpr std::string_view kFormatWithStreams = "format 2 (with streams)";
// And this one with epoch 1 of its ring: older releases know only the members in ring.seeds.
constexpr std::string_view kFormatOfMember = "format 3 (of a ring whose members have changed)";
// And this one with its first key in a further database (database.h), whatever it had.
constexpr std::string_view kFormatWithDatabases = "format 4 (with databases beyond 15)";
// With its first key of an added type, it gets one that names those types: see format_with().
constexpr std::string_view kFormatWithTypes = "format 5 (with";
// How often tombstones are collected.
constexpr auto kTendEvery = std::chrono::milliseconds(1000);
// A node that writes no more in that time counts as idle when space is to be reclaimed: compaction
// would begin only after hours. So many tombstones are then no reason to wait for their collection.
constexpr uint64_t kTrickleBytes = uint64_t{16} << 10;
constexpr int64_t kTrickleTombstones = 1000;
// The heat of slots is stored every so many times.
constexpr uint64_t kTendsPerHeat = 60;
// And the canary of restore_detector.h is renewed.
constexpr uint64_t kTendsPerCanary = 5;
// Writes this old have been appended to the log.
constexpr int64_t kCommitMs = 100;
// Of one slot at a time. With one, a key could gain dead counters faster than it loses them.
constexpr int kCollectSteps = 10;
// A clock that is so far ahead is worth a warning.
constexpr int64_t kAheadMs = 1000;
// Memory of the queue of writes, as a share of maxmemory.
constexpr int64_t kQueueShare = 16;

std::string identity_of(const Config& config, std::string_view format) {
  const Config::Ring& ring = config.ring;
  return std::string(format) + ", cluster " + ring.cluster.get() + ", data center " +
         ring.dc.get() + ", rack " + ring.rack.get() + ", hash seed " +
         std::to_string(ring.hash_seed.load()) + (ring.redis_cluster ? ", redis_cluster" : "") +
         (ring.hash == RingHash::kMurmur ? ", murmur" : "") +
         (ring.hash == RingHash::kDynomite ? ", dynomite '" + ring.hash_tag.get() + "'" : "") +
         (ring.key_groups.empty() ? "" : ", key groups " + ring.key_groups.get());
}

std::string word_of_type(const DataType& type) {
  return " " + std::string(type.name) + ";";
}

// `types` has a bit for each number. Empty if none is of an added type.
std::string format_with(uint32_t types, bool has_further) {
  std::string names;
  for (const DataType* each : all_types()) {
    const bool is_had = (types >> static_cast<int>(each->type) & 1) != 0;
    if (is_had && is_added(each->type)) names += word_of_type(*each);
  }
  if (names.empty()) return {};
  return std::string(kFormatWithTypes) + names +
         (has_further ? " databases beyond 15)" : " 16 databases)");
}

// The added types, as far as this release knows them, that an identity names.
uint32_t types_in(std::string_view identity) {
  if (!identity.starts_with(kFormatWithTypes)) return 0;
  const std::string_view format = identity.substr(0, identity.find(')'));
  uint32_t types = 0;
  for (const DataType* each : all_types()) {
    if (format.find(word_of_type(*each)) != format.npos)
      types |= 1U << static_cast<int>(each->type);
  }
  return types;
}

bool needs_all_slots(const CommandSpec& spec, Args args) {
  bool has_keys = spec.keys.first != 0 || spec.find_keys != nullptr;
  if (!has_keys && (spec.flags & (kReadonly | kWrite)) != 0) return true;
  // Which keys a script uses besides those in KEYS is not known before it runs.
  if ((spec.flags & kRunsScript) != 0) return true;
  return (spec.flags & (kLocksAll | kLocksItself)) != 0 ||
         (spec.locks_all != nullptr && spec.locks_all(args));
}

// Loads the stored libraries of functions, and stores every later change of them.
std::string keep_functions(RocksStore& store, WriteLog& log) {
  std::string payload;
  std::string why = store.get(record_names::kFunctions, &payload);
  if (why.empty() && !payload.empty()) why = restore_functions(payload, RestorePolicy::kFlush, {});
  if (!why.empty()) return "its functions cannot be loaded: " + why;
  function_registry().set_save([&store, &log](const FunctionSet& set) {
    RocksStore::Batch batch;
    batch.put(record_names::kFunctions, dump_functions(set));
    const std::string failure = store.write(batch, true);
    if (failure.empty()) return std::string();
    log.report_failure(failure);
    return "ERR the libraries cannot be written to disk: " + failure;
  });
  return {};
}

size_t queue_bytes_max(const StorageContext& context) {
  return share_of_memory(context, context.config.storage.queue_bytes_max.load(), kQueueShare);
}

// Finds out when stamps that have strayed no longer matter: the clock has caught up with them, and
// all keys that may be newer than their deadlines have expired.
class StrayEnd {
 public:
  [[nodiscard]] bool has_come(Replica& replica) {
    const int64_t last_ms = stamp_ms(replica.clock().last());
    if (!replica.clock().has_strayed() || last_ms > unix_time_ms()) return caught_up_ms_ = 0, false;
    if (caught_up_ms_ == 0) caught_up_ms_ = last_ms;
    bool has_none = true;
    for (uint32_t index = 0; has_none && index < kSlotCount; ++index) {
      Slot& slot = replica.keyspace().slot(static_cast<SlotIndex>(index));
      const std::lock_guard lock(slot.lock);
      if (slot.deadline_count == 0) continue;
      slot.table.for_each([&](uint64_t* word) {
        return has_none = has_none && !EntryTable::node(*word)->is_expired(caught_up_ms_ + 1);
      });
    }
    return has_none;
  }

 private:
  int64_t caught_up_ms_ = 0;
};

}  // namespace

// No other node counts: its counters can continue where they were, so it is always the same actor.
Storage::Alone::Alone(const StorageContext& context)
    : replica(context.executor, 1, 1, digest_secret(context.config)), origin(replica) {
  replica.clock().advance_to(first_stamp_of(unix_time_ms()));
}

Storage::Storage(const StorageContext& context) : context_(context) {}

Storage::~Storage() {
  stop();
}

// --- Start and end ------------------------------------------------------------------------------

std::string Storage::open(int64_t started_ms) {
  if (context_.ring == nullptr) {
    alone_ = std::make_unique<Alone>(context_);
    context_.executor.set_recorder(&alone_->origin);
  }
  replica_ = is_alone() ? &alone_->replica : &context_.ring->replica();
  const RocksStore::Options options = store_options(context_, "db");
  std::string why = open_store(options);
  if (why.empty()) why = check_identity();
  if (why.empty()) why = read_clock_and_flushes();
  if (why.empty() && is_alone()) why = read_heat();
  if (!why.empty()) return "storage: " + options.path + ": " + why;
  FormatIdentity::Texts identities{
      identity_of(context_.config, kFormatWithStreams),
      identity_of(context_.config, kFormatWithDatabases), [this](uint32_t types, bool has_further) {
        return identity_of(context_.config, format_with(types, has_further));
      }};
  log_ = std::make_unique<WriteLog>(*replica_, store_, context_.config.storage,
                                    queue_bytes_max(context_), std::move(identities), context_.log);
  values_ = std::make_unique<KeptValues>(*replica_, store_, *log_);
  sync_waiters_ = std::make_unique<SyncWaiters>(*log_, store_);
  warm_up_ = std::make_unique<WarmUp>(*replica_, store_, context_.log);
  scrubber_ = std::make_unique<Scrubber>(*replica_, store_, *log_, context_.config.storage,
                                         has_replicas() ? "" : damaged_path(), context_.log);
  const auto refusal = [this] { return snapshot_refusal(); };
  snapshots_ = std::make_unique<Snapshots>(context_.config.storage.path.get(), store_, *log_,
                                           *scrubber_, refusal, context_.log);
  why = snapshots_->open(started_ms);
  if (why.empty()) why = keep_swaps(*this, context_.keyspace, /*is_of_ring=*/!is_alone());
  if (why.empty()) why = open_ring_records();
  if (why.empty()) why = keep_functions(store_, *log_);
  return why.empty() ? why : "storage: " + options.path + ": " + why;
}

void Storage::probe_syncs() {
  const Config::Storage& settings = context_.config.storage;
  if (settings.fsync.load() != StorageFsync::kAlways) return;
  // The log reports a disk that fails.
  sync_us_ = measure_sync_us(settings.path.get()).value_or(0);
  if (sync_us_ < kSlowDiskSyncUs) return;
  context_.log.write(LogLevel::kWarning,
                     "the disk syncs slowly, and each write waits for that: use pipelines, more "
                     "clients or a faster disk, or set storage.fsync = everysec",
                     {{"sync_ms", std::to_string(sync_us_ / kMicrosPerMs)},
                      {"writes_per_second_of_one_client", std::to_string(1'000'000 / sync_us_)}});
}

int64_t Storage::sync_us() const {
  return context_.config.storage.fsync.load() == StorageFsync::kAlways ? sync_us_.load() : 0;
}

void Storage::log_unreachable_keys() {
  int64_t keys = 0;
  for (auto db = static_cast<int>(context_.executor.limits().databases);
       db < context_.keyspace.database_end(); ++db) {
    keys += context_.keyspace.key_count(db);
  }
  if (keys == 0) return;
  context_.log.write(LogLevel::kWarning,
                     "there are keys in databases that clients cannot select: raise "
                     "client.databases to reach them",
                     {{"keys", std::to_string(keys)}});
}

std::string Storage::member_identity() const {
  const bool has_further = context_.keyspace.has_further_databases();
  const std::string with_types = format_with(replica_->types_had(), has_further);
  if (!with_types.empty()) return identity_of(context_.config, with_types);
  return identity_of(context_.config, has_further ? kFormatWithDatabases : kFormatOfMember);
}

std::string Storage::check_identity() {
  std::string found;
  if (std::string why = store_.get(record_names::kIdentity, &found); !why.empty()) return why;
  std::string wanted = identity_of(context_.config, kFormat);
  if (found == wanted || found == identity_of(context_.config, kFormatOfMember)) return {};
  const uint32_t types = types_in(found);
  const auto is_with_types = [&](bool with_further) {
    return types != 0 && found == identity_of(context_.config, format_with(types, with_further));
  };
  const bool has_further =
      found == identity_of(context_.config, kFormatWithDatabases) || is_with_types(true);
  if (has_further) context_.keyspace.databases().note_use(kFirstDatabaseCount);
  if (has_further || is_with_types(false) ||
      found == identity_of(context_.config, kFormatWithStreams)) {
    replica_->note_type(Type::kStream);
    for (const DataType* each : all_types()) {
      if ((types >> static_cast<int>(each->type) & 1) != 0) replica_->note_type(each->type);
    }
    return {};
  }
  if (!found.empty()) return "it is of another node (" + found + "), this one is " + wanted;
  RocksStore::Batch batch;
  batch.put(record_names::kIdentity, wanted);
  return store_.write(batch, true);
}

std::string Storage::read_heat() {
  std::string bytes;
  std::string why = store_.get(record_names::kHeat, &bytes);
  heat_.restore(bytes);
  return why;
}

void Storage::write_heat() {
  const std::optional<std::string> bytes = log_->is_failing() ? std::nullopt : heat_.take();
  if (!bytes) return;
  RocksStore::Batch batch;
  batch.put(record_names::kHeat, *bytes);
  if (const std::string why = store_.write(batch, false); !why.empty()) log_->report_failure(why);
}

std::string Storage::read_clock_and_flushes() {
  std::string bytes;
  if (std::string why = store_.get(record_names::kClock, &bytes); !why.empty()) return why;
  const Stamp clock = stamp_of_bytes(bytes);
  replica_->clock().advance_to(clock);
  if (std::string why = store_.get(record_names::kStrayed, &bytes); !why.empty()) return why;
  if (!bytes.empty() && !is_alone()) {
    return "it was written while the clock was ahead, so keys could lose their TTLs in a ring: run "
           "it as a single node until the log says that the clock has caught up";
  }
  replica_->clock().set_strayed(!bytes.empty());
  if (const int64_t ahead_ms = stamps_ahead_ms(); !is_alone() && ahead_ms != 0) {
    context_.log.write(LogLevel::kWarning,
                       "the clock was ahead when this directory was last used: the node may be "
                       "on standby until that time, unless it starts with an empty one",
                       {{"ms", std::to_string(ahead_ms)}});
  }
  FlushMap flushes;
  for (const int group : kFlushGroups) {
    if (std::string why = store_.get(record_names::flushes_of(group), &bytes); !why.empty())
      return why;
    if (!flushes.read(group, bytes)) return "the record of its flushes is damaged";
  }
  replica_->restore_flushes(store_.raise_flushes(flushes));
  return {};
}

void Storage::start(Spill& spill) {
  auto release = [this] { context_.disk_moved(); };
  const auto note_state = [this](const std::string& why) {
    context_.refuse_writes(why);
    scrubber_->note_failure(why);
    context_.disk_moved();
  };
  log_->start({release, note_state, [this](SlotIndex slot) { return warm_up_->has(slot); }});
  replica_->set_log(log_.get());
  let_clock_run();
  const Stamp horizon = is_alone() ? replica_->clock().last() : kept_.known.horizon;
  warm_up_->set_on_read([this, &spill, horizon](SlotIndex slot, int db, std::string_view name) {
    const int64_t now_ms = replica_->clock().latest_ms(unix_time_ms());
    const bool has_changed = replica_->collect_loaded(slot, db, name, horizon, now_ms);
    if (spill.evict_while_reading()) return forget_evicted(slot, now_ms);
    if (!has_changed) {
      spill.let_go(slot, db, name);
    } else if (!log_->is_failing()) {
      spill.await_room();
    }
  });
  warm_up_->start(heat_.order(), [this, release] {
    release();
    if (warm_up_->is_done()) store_.empty_cache();
    if (!warm_up_->failure().empty()) context_.fail("the data on disk cannot be read");
  });
  scrubber_->start([this] { return warm_up_->is_done(); });
  tender_ = start_thread("storage", [this] { tend(); });
}

void Storage::quiesce() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (scrubber_) scrubber_->stop();
  if (tender_.joinable()) {
    store_.end_compacting();
    tender_.join();
    write_heat();
    renew_canary();
  }
  if (snapshots_) snapshots_->finish();
  if (sync_waiters_) sync_waiters_->stop();
  if (warm_up_) warm_up_->stop();
}

void Storage::stop() {
  quiesce();
  if (log_) log_->stop();
  if (replica_ != nullptr) replica_->set_log(nullptr);
  function_registry().set_save({});
  swap_keeper() = {};
  store_.close();
}

std::string Storage::write_record(std::string_view name, std::string_view bytes) {
  RocksStore::Batch batch;
  batch.put(name, bytes);
  std::string failure = store_.write(batch, true);
  if (!failure.empty()) log_->report_failure(failure);
  return failure;
}

bool Storage::has_replicas() const {
  return !is_alone() && !context_.ring->topology()->is_single_replica();
}

bool Storage::must_stay() const {
  const std::string obstacle = scrubber_->obstacle_to_stop();
  if (obstacle.empty()) return false;
  context_.log.write(LogLevel::kWarning,
                     "staying, since a damaged file is not mended, and a restart would lose its "
                     "data; SHUTDOWN NOSAVE ends the node anyway",
                     {{"obstacle", obstacle}});
  return true;
}

bool Storage::may_end() {
  if (!is_sound()) return false;
  const std::string why =
      has_replicas() ? "" : store_.verify_files(DataFile::Cache::kAvoided, context_.stopping);
  if (why.empty()) return log_->drain(kDrainMs) && store_.sync().empty() && is_sound();
  scrubber_->note_failure(why);
  context_.log.write(LogLevel::kWarning, "a data file cannot be read", {{"error", why}});
  return false;
}

// --- Network threads ----------------------------------------------------------------------------

void Storage::note_use(Args args) {
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr) return;
  for (SlotIndex slot : key_slots(context_.keyspace, *spec, args)) heat_.add(slot);
}

bool Storage::holds_back(Client& client, Args args) {
  // A node of a ring reads all slots before it serves.
  if (SlotHeat::is_sampled() && is_alone()) [[unlikely]]
    note_use(args);
  bool is_full = log_->is_full();
  if (warm_up_->is_done() && !is_full) [[likely]]
    return false;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr || !spec->has_arity(args)) return false;
  if (is_full && is_writing(client, *spec, args) && context_.runs_writes()) return true;
  if (warm_up_->is_done()) return false;
  client.awaits_warm_up = needs_all_slots(*spec, args);
  return client.awaits_warm_up || warm_up_->want(key_slots(context_.keyspace, *spec, args));
}

void Storage::let_clock_run() {
  // The nodes of a ring do not follow one whose clock is ahead.
  if (!is_alone()) return;
  HybridClock& clock = replica_->clock();
  (void)clock.run_on(unix_time_ms());
  const int64_t ahead_ms = stamps_ahead_ms();
  if (ahead_ms == 0 || clock.has_strayed()) return;
  // In the log, it comes before all writes that rely on it.
  log_->put(record_names::kStrayed, "1");
  clock.set_strayed(true);
  context_.log.write(LogLevel::kWarning,
                     "the clock was ahead when data was written: this node cannot become a member "
                     "of a ring until the clock has caught up",
                     {{"ms", std::to_string(ahead_ms)}});
}

int64_t Storage::stamps_ahead_ms() const {
  const int64_t ahead_ms = stamp_ms(replica_->clock().last()) - unix_time_ms();
  return ahead_ms < kAheadMs ? 0 : ahead_ms;
}

// --- Background ---------------------------------------------------------------------------------

void Storage::tend() {
  Tombstones tombstones;
  bool was_warm = false;
  StrayEnd stray_end;
  std::unique_lock lock(mutex_);
  for (uint64_t i = 1; !wake_.wait_for(lock, kTendEvery, [this] { return stopping_; }); ++i) {
    lock.unlock();
    log_->look();
    follow_maxmemory();
    look_at_damaged();
    if (warm_up_->is_done() && !std::exchange(was_warm, true)) log_unreachable_keys();
    if (is_alone() && !log_->is_failing()) forget(&tombstones);
    if (was_warm && stray_end.has_come(*replica_)) {
      log_->put(record_names::kStrayed, "");
      replica_->clock().set_strayed(false);
      context_.log.write(LogLevel::kNotice, "the clock has caught up with the data");
    }
    if (kept_.lacks_writes || kept_.has_holes || missed_epoch_.load() != 0) look_at_repair();
    if (uint64_t at = compacts_at_.load();
        log_->safe() >= at && compacts_at_.compare_exchange_strong(at, UINT64_MAX))
      compact_soon();
    if (i % kTendsPerHeat == 0) write_heat();
    if (i % kTendsPerCanary == 0) renew_canary();
    const uint64_t before = std::exchange(appended_before_, log_->appended());
    if (before == appended_before_) shorten_log();
    if (has_much_to_reclaim(appended_before_ - before <= kTrickleBytes)) compact_soon_.store(true);
    if (warm_up_->is_done() && !is_compacting_.load() && compact_soon_.load()) {
      is_compacting_.store(true);
      compact_soon_.store(false);
      compacting_.post([this] { compact(); });
    }
    lock.lock();
  }
}

// CONFIG SET may have changed it.
void Storage::follow_maxmemory() {
  store_.shrink_to(store_options(context_, "db"));
  log_->set_queue_bytes_max(queue_bytes_max(context_));
}

// When most keys are gone, they leave the files at once if they were flushed. Otherwise compaction
// reaches them as long as something is written. On an idle node it would not, so that all is
// rewritten there, but no more than a few times what was written since the last time.
bool Storage::has_much_to_reclaim(bool is_idle) {
  constexpr uint64_t kRewrittenPerWritten = 4;
  constexpr uint64_t kWorthBytes = uint64_t{1} << 20;
  const int64_t keys = context_.keyspace.key_count();
  keys_max_ = std::max(keys_max_, keys);
  // Some keys in the files may have expired while no process ran, or were flushed just before.
  if (!std::exchange(has_counted_files_, warm_up_->is_done())) {
    const auto in_files = static_cast<int64_t>(warm_up_->keys_read() + warm_up_->keys_gone());
    keys_max_ = std::max(keys_max_, in_files);
  }
  const bool was_flushed = log_->take_flushed();
  const int64_t tombstones = replica_->counts().tombstones();
  is_idle &= tombstones <= kTrickleTombstones;
  if (is_idle && std::exchange(has_flushed_counters_, false)) return true;
  const bool has_shrunk = is_idle && files_dwarf_data();
  if (keys > keys_max_ / 2 && !has_shrunk) return false;
  if (!was_flushed && !has_shrunk) {
    if (!is_idle || keys == keys_max_) return false;
    const uint64_t disk_bytes = store_.figures().disk_bytes;
    const uint64_t written = appended_before_ - appended_at_reclaim_;
    const bool is_paid = appended_at_reclaim_ == 0 || written >= disk_bytes / kRewrittenPerWritten;
    if (!is_paid || disk_bytes < kWorthBytes) return false;
  }
  has_flushed_counters_ = was_flushed && tombstones != 0;
  keys_max_ = keys;
  appended_at_reclaim_ = appended_before_;
  return true;
}

// Values may have shrunk while their keys stay. That shows only while all of them are in memory.
// Files may also be larger for good, so one of the two must have changed since they were rewritten.
bool Storage::files_dwarf_data() const {
  constexpr uint64_t kTimesLarger = 4;
  constexpr uint64_t kWorthBytes = uint64_t{16} << 20;
  if (!warm_up_->is_done() || Keyspace::cold_count() != 0) return false;
  if (is_compacting_.load() || log_->is_failing()) return false;
  const uint64_t disk_bytes = store_.figures().disk_bytes;
  const auto data_bytes = static_cast<uint64_t>(memory::used_bytes());
  return disk_bytes >= std::max(kWorthBytes, kTimesLarger * data_bytes) &&
         (disk_bytes >= 2 * compacted_.disk_bytes || 2 * data_bytes <= compacted_.data_bytes);
}

Storage::Compactions Storage::compactions() const {
  const std::lock_guard lock(mutex_);
  return compactions_;
}

void Storage::compact() {
  std::unique_lock lock(mutex_);
  compactions_.began_us = monotonic_us();
  ++compactions_.count;
  lock.unlock();
  // The size of values on disk is not known.
  compacted_.data_bytes =
      Keyspace::cold_count() != 0 ? UINT64_MAX : static_cast<uint64_t>(memory::used_bytes());
  const std::string why = store_.compact();
  compacted_.disk_bytes = store_.figures().disk_bytes;
  lock.lock();
  compactions_.took_ms = (monotonic_us() - std::exchange(compactions_.began_us, 0)) / 1000;
  compactions_.has_failed = !why.empty();
  lock.unlock();
  is_compacting_.store(false);
  if (why.empty() || ends()) return;
  scrubber_->note_failure(why);
  context_.log.write(LogLevel::kWarning, "compacting the data on disk failed", {{"error", why}});
}

// When nothing is written, the disk has time to shorten the next restart.
void Storage::shorten_log() {
  if (!warm_up_->is_done() || log_->is_failing()) return;
  std::string why = store_.shorten_log();
  if (why.empty() || ends()) return;
  context_.log.write(LogLevel::kWarning, "writing the log's data to files failed",
                     {{"error", why}});
}

bool Storage::ends() const {
  std::lock_guard lock(mutex_);
  return stopping_;
}

// Writes that a failing disk has missed may be written again from memory, including tombstones:
// without them, deleted data would be back after a restart.
void Storage::forget(Tombstones* tombstones) {
  if (log_->kept() < tombstones->position) return;
  int64_t now_ms = replica_->clock().latest_ms(unix_time_ms());
  for (uint32_t slot = 0; tombstones->horizon != 0 && slot < kSlotCount; ++slot) {
    const auto index = static_cast<SlotIndex>(slot);
    if (warm_up_->has(index)) collect(index, tombstones->horizon, now_ms);
  }
  *tombstones = tombstones_at(now_ms);
}

// One hash tag may have many times the keys that fit, and forget() leaves its slot alone until it
// is read.
void Storage::forget_evicted(SlotIndex slot, int64_t now_ms) {
  const bool is_due = now_ms - stamp_ms(evicted_.horizon) >= 2 * kCommitMs;
  if (!is_due || !is_alone() || log_->is_failing() || log_->kept() < evicted_.position) return;
  if (evicted_.horizon != 0) collect(slot, evicted_.horizon, now_ms);
  evicted_ = tombstones_at(now_ms);
}

Storage::Tombstones Storage::tombstones_at(int64_t now_ms) const {
  return {first_stamp_of(now_ms - kCommitMs), log_->appended()};
}

void Storage::collect(SlotIndex slot, Stamp horizon, int64_t now_ms) {
  for (int step = 0; step < kCollectSteps; ++step) {
    if (!replica_->collect(slot, horizon, now_ms)) break;
  }
}

}  // namespace dyno
